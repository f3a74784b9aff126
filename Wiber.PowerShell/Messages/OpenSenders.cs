using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// The messages that a session is sending. A consumer in the same session commits only when they are
/// acknowledged: a message that a pipeline copies to another topic is not done until it is stored there.
/// </summary>
internal static class OpenSenders
{
    private static readonly object Sync = new();
    private static readonly List<(Guid Session, SendLane Lane)> All = [];

    public static void Add(Guid session, SendLane lane)
    {
        lock (Sync)
        {
            All.Add((session, lane));
        }
    }

    public static void Remove(SendLane lane)
    {
        lock (Sync)
        {
            All.RemoveAll(each => each.Lane == lane);
        }
    }

    /// <summary>Waits until all earlier messages of the session are acknowledged. Throws if any has failed.</summary>
    public static async Task FlushAsync(Guid session, CancellationToken cancellationToken)
    {
        SendLane[] lanes;
        lock (Sync)
        {
            lanes = [.. All.Where(each => each.Session == session).Select(each => each.Lane)];
        }

        await Task.WhenAll(lanes.Select(lane => lane.FlushAsync(cancellationToken))).ConfigureAwait(false);
        Exception? refusal = lanes.Select(lane => lane.Refusal).OfType<Exception>().FirstOrDefault();
        if (refusal is WiberApiException { IsTransient: true })
        {
            // The consumer would retry its commit after a transient error, although the message is not sent again.
            throw new CommandException(
                CommitGuard.NotCommitted, $"the messages were not committed, because a send was rejected: {refusal.Message}", null, refusal);
        }

        if (refusal is not null)
        {
            throw refusal;
        }
    }
}
