using System.Globalization;
using Wiber.Client.Api;

namespace Wiber.Client.Mirroring;

/// <summary>Finds the delayed messages that are still waiting on the source.</summary>
internal static class PendingDelays
{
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
