using System.Globalization;

namespace Wiber.Admin.Mirroring;

/// <summary>A source partition and its target partition, as they were when the mirror loaded its state.</summary>
internal sealed class PartitionPair(MirrorContext context, MirrorTopicState source, MirrorTopicState target, int partition)
{
    public MirrorContext Context => context;

    public MirrorTopicState Source => source;

    public MirrorTopicState Target => target;

    public string Topic => source.Name;

    public int Partition => partition;

    public string Name { get; } = NameOf(source.Name, partition);

    public PatientCalls Calls { get; } = context.CallsOf(NameOf(source.Name, partition));

    public PartitionDescription SourceRange => source.Description.Partitions[partition];

    public PartitionDescription TargetRange => target.Description.Partitions[partition];

    public IAsyncEnumerable<Message> ReadSourceAsync(long from, long until, CancellationToken cancellationToken) =>
        context.Source.ReadAsync(Calls, Topic, partition, from, until, cancellationToken);

    public IAsyncEnumerable<Message> ReadTargetAsync(long from, long until, CancellationToken cancellationToken) =>
        context.Target.ReadAsync(Calls, Topic, partition, from, until, cancellationToken);

    /// <summary>Returns the message at an offset of one side, or null.</summary>
    public Task<Message?> FindAsync(MirroredCluster side, long offset, CancellationToken cancellationToken) =>
        side.FindMessageAsync(Calls, Topic, partition, offset, cancellationToken);

    /// <summary>Returns the current offsets of one side.</summary>
    public async Task<PartitionDescription> DescribeAsync(MirroredCluster side, CancellationToken cancellationToken)
    {
        TopicDescription topic = await Calls
            .RunAsync(() => side.Client.GetTopicAsync(Topic, cancellationToken), cancellationToken).ConfigureAwait(false);
        return topic.Partitions.ElementAtOrDefault(partition) ?? throw MirrorErrors.Changed(Topic);
    }

    /// <summary>Returns the offset after all readable messages of one side. Unlike a description, it is never stale.</summary>
    public async Task<long> FindEndAsync(MirroredCluster side, CancellationToken cancellationToken) =>
        (await Calls.RunAsync(() => side.FetchAsync(Topic, partition, FetchStart.Latest, 1, cancellationToken), cancellationToken)
            .ConfigureAwait(false)).NextOffset;

    /// <summary>Confirms that what was read from the source so far belongs to the expected incarnation of the topic.</summary>
    /// <exception cref="WiberApiException">It does not.</exception>
    public async Task RequireSourceAsync(CancellationToken cancellationToken)
    {
        TopicIdentity? now = await Calls.RunAsync(() => context.Source.IdentifyAsync(Topic, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        if (now?.MayEqual(source.Identity) != true)
        {
            throw MirrorErrors.Changed(Topic);
        }
    }

    private static string NameOf(string topic, int partition) =>
        string.Create(CultureInfo.InvariantCulture, $"{topic}[{partition}]");
}
