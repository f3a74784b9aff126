using System.Management.Automation;
using Wiber.Admin.Queues;
using Wiber.Client.Messages;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Topics;

/// <summary>A topic.</summary>
public sealed class WiberTopic
{
    internal WiberTopic(TopicDescription topic, string config)
    {
        Topic = topic.Topic;
        Partitions = topic.Partitions;
        MessageCount = topic.MessageCount == TopicDescription.UnknownCount ? null : topic.MessageCount;
        LiveBytes = topic.LiveBytes;
        DiskBytes = topic.DiskBytes;
        ReclaimableBytes = topic.ReclaimableBytes;
        Retention = topic.RetentionMs == 0 ? null : ToTimeSpan(topic.RetentionMs);
        RetentionBytes = topic.RetentionBytes == 0 ? null : topic.RetentionBytes;
        RetentionMessages = topic.RetentionMessages == 0 ? null : topic.RetentionMessages;
        MessageBytesMax = topic.MessageBytesMax;
        Acks = Enum.Parse<Acks>(topic.Acks, ignoreCase: true);
        CleanupPolicy = topic.CleanupPolicy ?? CleanupPolicies.Delete;
        TombstoneRetention = topic.TombstoneRetentionMs is { } retentionMs ? ToTimeSpan(retentionMs) : null;
        CompactionLag = topic.CompactionLagMs is { } lagMs ? ToTimeSpan(lagMs) : null;
        KeyHash = topic.KeyHash is null ? KeyHashKind.Crc32C : Enum.Parse<KeyHashKind>(topic.KeyHash, ignoreCase: true);
        DeleteFinished = topic.DeleteFinished;
        HeldBy = topic.HeldBy;
        UnclaimedCount = topic.UnclaimedCount;
        Config = config;
    }

    /// <summary>Its name.</summary>
    public string Topic { get; }

    /// <summary>Its partitions, with their first and next offsets.</summary>
    public IReadOnlyList<PartitionDescription> Partitions { get; }

    /// <summary>How many partitions it has.</summary>
    public int PartitionCount => Partitions.Count;

    /// <summary>The number of readable messages; null on Kafka, which does not count them.</summary>
    public long? MessageCount { get; }

    /// <summary>The part of <see cref="DiskBytes"/> that holds readable messages.</summary>
    public long? LiveBytes { get; }

    /// <summary>The space that the topic takes in the leader's log and archive; null if the cluster does not report it.</summary>
    public long? DiskBytes { get; }

    /// <summary>The rest of <see cref="DiskBytes"/>, which Optimize-WiberCluster frees.</summary>
    public long? ReclaimableBytes { get; }

    /// <summary>Messages older than this go; null keeps them.</summary>
    public TimeSpan? Retention { get; }

    /// <summary>The oldest messages of a partition go when those behind them have this many bytes; null keeps them.</summary>
    public long? RetentionBytes { get; }

    /// <summary>So many of the last messages of a partition are kept; null keeps all.</summary>
    public long? RetentionMessages { get; }

    /// <summary>Bytes of the largest payload that is taken.</summary>
    public int MessageBytesMax { get; }

    /// <summary>When a publish that does not say otherwise is acknowledged.</summary>
    public Acks Acks { get; }

    /// <summary>
    /// Gets the cleanup policy: delete, compact, or compact,delete. With compact, the retention limits do not apply.
    /// </summary>
    public string CleanupPolicy { get; }

    /// <summary>Gets the minimum time that a tombstone stays after compaction, or null without compaction.</summary>
    public TimeSpan? TombstoneRetention { get; }

    /// <summary>Gets the minimum age of a message that compaction removes, or null without compaction.</summary>
    public TimeSpan? CompactionLag { get; }

    /// <summary>Gets the hash that maps keys to partitions.</summary>
    public KeyHashKind KeyHash { get; }

    /// <summary>Whether messages are deleted once every queue and group has finished them, and not before.</summary>
    public bool DeleteFinished { get; }

    /// <summary>With <see cref="DeleteFinished"/>, the queue or group that keeps the most messages, or null.</summary>
    public string? HeldBy { get; }

    /// <summary>With <see cref="DeleteFinished"/>, the messages that stay because no existing queue or group receives them.</summary>
    public long UnclaimedCount { get; }

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; }

    /// <summary>Its name.</summary>
    public override string ToString() => Topic;

    /// <summary>Kafka clients specify the largest number to mean forever.</summary>
    private static TimeSpan ToTimeSpan(long ms) =>
        ms < TimeSpan.MaxValue.Ticks / TimeSpan.TicksPerMillisecond ? TimeSpan.FromMilliseconds(ms) : TimeSpan.MaxValue;
}

/// <summary>Gets topics with their partitions, message counts and settings.</summary>
/// <remarks>
/// Without a name, the cmdlet omits the topics in which queues keep their jobs, output and dead letters.
/// Get-WiberTopic * includes them.
///
/// A name that does not exist causes an error. A wildcard pattern that matches nothing does not.
/// </remarks>
/// <example>
/// <code>Get-WiberTopic</code>
/// Lists the topics.
/// </example>
/// <example>
/// <code>(Get-WiberTopic orders).Partitions</code>
/// Shows the partitions of a topic with their offsets.
/// </example>
/// <example>
/// <code>Get-WiberTopic o* | Where-Object MessageCount -gt 0 | Receive-WiberMessage | Measure-Object</code>
/// Counts the messages in the matching topics.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberTopic")]
[Alias("gwt")]
[OutputType(typeof(WiberTopic))]
public sealed class GetWiberTopicCommand : ClusterCommand
{
    /// <summary>Specifies the topic names. Wildcards are permitted. Default: all topics, or those of a piped group.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name")]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Topic { get; set; }

    /// <summary>Specifies the read consistency. Linearizable includes every acknowledged change. Local may be stale, and needs no majority.</summary>
    [Parameter]
    public ReadConsistency Consistency { get; set; } = ReadConsistency.Linearizable;

    internal override ObjectKind? RelatedKind => ObjectKind.Group;

    internal override void ProcessInput()
    {
        ClusterConnection connection = ConnectToLeader();
        var pattern = new NamePattern(Piped is { Kind: ObjectKind.Group } ? Piped.FindTopics() : Topic);
        if (pattern.NeedsList)
        {
            IReadOnlyList<TopicDescription> all = Await(connection.Client.GetTopicsAsync);
            foreach (TopicDescription topic in all.Where(
                each => pattern.IsMatch(each.Topic) && each.Partitions.Any(one => one.Offline)))
            {
                var failure = new Failure("PartitionsOffline", ErrorCategory.ResourceUnavailable, "Start the brokers of these partitions.");
                Guard(topic.Topic, () => throw new CommandException(
                    failure, $"topic {topic.Topic} has offline partitions, whose messages are not counted"));
            }

            string[] folded = Topic is null && Piped is not { Kind: ObjectKind.Group } ? FindOwn(connection, all) : [];
            WriteObject(
                all.ExceptBy([.. folded, .. pattern.Plain], topic => topic.Topic).Where(topic => pattern.IsMatch(topic.Topic))
                    .OrderBy(topic => topic.Topic, StringComparer.Ordinal)
                    .Select(topic => new WiberTopic(topic, connection.ConfigOrAddresses)),
                enumerateCollection: true);
            if (folded.Length > 0 && Display.IsDirect(this))
            {
                Say($"Topics of queues, not shown: {folded.Length}. See Get-WiberQueue, or Get-WiberTopic *");
            }
        }

        foreach (string name in pattern.Plain)
        {
            Guard(name, () => WriteObject(
                new WiberTopic(Await(token => connection.Client.GetTopicAsync(name, token)), connection.ConfigOrAddresses)));
        }
    }

    private string[] FindOwn(ClusterConnection connection, IEnumerable<TopicDescription> topics)
    {
        OwnTopics own = Await(token => OwnTopics.ReadAsync(connection.Client, token));
        return [.. topics.Select(each => each.Topic).Where(topic => own.FindQueue(topic) is not null)];
    }
}
