using Wiber.Client;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Rejects a piped message or publish result whose offset now belongs to another message. Such an object has no topic number, but it
/// is older than the partition's first message, so a valid pipeline costs one read per partition.
/// </summary>
internal sealed class RecreatedTopicCheck
{
    private readonly Dictionary<(WiberClient Client, string Topic, int Partition), (long? Offset, DateTimeOffset? Time)> _starts = [];

    /// <exception cref="CommandException">The piped object belongs to an earlier topic.</exception>
    public void Run(ClusterCommand command, string topic, int partition, long offset)
    {
        if (command.Piped is not { } piped || piped.Find(nameof(Message.Timestamp)) is not DateTimeOffset time
            || piped.IsArgument(nameof(Message.Topic)) || piped.IsArgument(nameof(Message.Offset))
            || piped.Find(nameof(PublishAnswer.DeliverAt)) is not null || command.Connect() is not { Kafka: null, Client: var client })
        {
            return;
        }

        if (!_starts.TryGetValue((client, topic, partition), out var start))
        {
            Message? first = Read(FetchStart.Earliest);
            _starts[(client, topic, partition)] = start = (first?.Offset, first?.Timestamp);
        }

        // The second read rules out a clock that was set back.
        if (offset >= start.Offset && time < start.Time && Read(FetchStart.At(offset))?.Timestamp != time)
        {
            throw CommandException.InvalidArgument(
                $"message {topic}[{partition}]@{offset} no longer exists, because its topic was recreated",
                "Get the message or job again.",
                piped.Current);
        }

        Message? Read(FetchStart from)
        {
            try
            {
                FetchAnswer page = command.Await(token => client.FetchPageAsync(
                    topic, new(from, Limit: 1) { EndsAtStableOffset = true }, partition, cancellationToken: token));
                return page.Messages is [var message, ..] ? message : null;
            }
            catch (WiberApiException error) when (!error.IsTransient || error.Code == WiberErrorCodes.ArchiveUnavailable)
            {
                // The operation reports a missing topic itself, and does not depend on reading it.
                return null;
            }
        }
    }
}
