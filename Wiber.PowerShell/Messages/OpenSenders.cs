namespace Wiber.PowerShell.Messages;

/// <summary>
/// The work that a session's cmdlets have accepted but the cluster has not confirmed. A consumer in the same session commits only
/// after it: a message that a pipeline copies to another topic is not done until it is stored there.
/// </summary>
internal static class OpenSenders
{
    private static readonly object Sync = new();
    private static readonly List<(Guid Session, IPendingWork Work)> All = [];

    public static void Add(Guid session, IPendingWork work)
    {
        lock (Sync)
        {
            All.Add((session, work));
        }
    }

    public static void Remove(IPendingWork work)
    {
        lock (Sync)
        {
            All.RemoveAll(each => each.Work == work);
        }
    }

    /// <summary>Waits until all earlier work of the session is confirmed. Throws if any has failed since the previous call.</summary>
    public static async Task FlushAsync(Guid session, CancellationToken cancellationToken)
    {
        IPendingWork[] pending;
        lock (Sync)
        {
            pending = [.. All.Where(each => each.Session == session).Select(each => each.Work)];
        }

        await Task.WhenAll(pending.Select(work => work.FlushAsync(cancellationToken))).ConfigureAwait(false);
        if (pending.Select(work => work.TakeRefusal()).OfType<Exception>().FirstOrDefault() is { } refusal)
        {
            throw refusal;
        }
    }
}

/// <summary>Pipeline input that a cmdlet processes in the background.</summary>
internal interface IPendingWork
{
    /// <summary>Waits for the results of all input so far.</summary>
    public Task FlushAsync(CancellationToken cancellationToken);

    /// <summary>Returns the first rejection since the previous call, or null.</summary>
    public Exception? TakeRefusal();
}
