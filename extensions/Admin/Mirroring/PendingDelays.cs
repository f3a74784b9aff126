using System.Globalization;

namespace Wiber.Admin.Mirroring;

/// <summary>Handles the delayed messages that are still waiting on the source.</summary>
internal static class PendingDelays
{
    /// <summary>
    /// Prepares a Wiber target for copies of waiting messages. It would discard one whose topic is created after the copy.
    /// </summary>
    public static async Task CreateDestinationsAsync(
        MirrorContext context, IEnumerable<Message> waiting, CancellationToken cancellationToken)
    {
        if (context.Target.IsKafka)
        {
            return;
        }

        foreach (string topic in waiting.Select(each => PlannedDelivery.Find(each)?.Topic).OfType<string>().Distinct())
        {
            context.Warn(
                $"delayed messages for topic \"{topic}\" now wait on both clusters: one without an id arrives twice if it is "
                + "due before the source is switched off, and later cancellations are not copied");
            await context.Calls.RunAsync(() => CreateAsync(topic), cancellationToken).ConfigureAwait(false);
        }

        async Task<bool> CreateAsync(string topic)
        {
            // If the topic was deleted, the source discards the message too.
            if (await context.Source.FindTopicAsync(topic, cancellationToken).ConfigureAwait(false) is not { } source)
            {
                return false;
            }

            await new MirroredTopics(context).RequireAsync(source.Description, mayGrow: false, cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>Describes those that the target will not deliver, or returns null if there are none.</summary>
    public static async Task<string?> DescribeAsync(MirrorContext context, CheckpointLog log, CancellationToken cancellationToken)
    {
        const string Waiting = PlannedDelivery.WaitingTopic;
        (long count, DateTimeOffset last) = (0, DateTimeOffset.MinValue);
        try
        {
            if (await context.Source.IdentifyAsync(Waiting, cancellationToken).ConfigureAwait(false) is not { } source)
            {
                return null;
            }

            // A Wiber target delivers the messages that were copied to its own waiting topic.
            long from = !context.Target.IsKafka && log.Find(Waiting, 0) is { } copied && copied.Source.MayEqual(source)
                ? copied.Next
                : 0;
            await foreach (Message message in context.Source
                .ReadAsync(context.Calls, Waiting, 0, from, long.MaxValue, cancellationToken).ConfigureAwait(false))
            {
                if (PlannedDelivery.Find(message) is { } planned
                    && (context.Options.Topics.Count == 0 || context.Options.Topics.Contains(planned.Topic)))
                {
                    (count, last) = (count + 1, planned.Time > last ? planned.Time : last);
                }
            }
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Forbidden)
        {
            // Apache Kafka denies access to a topic whether or not it exists.
            return context.Source.IsKafka ? null : $"cannot check for delayed messages: {error.Detail}";
        }

        return count == 0 ? null : string.Create(
            CultureInfo.InvariantCulture,
            $"delayed messages are waiting on the source and are copied only after delivery: {count:N0}, the last one due at "
            + $"{last.UtcDateTime:u}");
    }
}
