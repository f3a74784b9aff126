using System.Management.Automation.Runspaces;
using System.Runtime.InteropServices;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Handlers;

/// <summary>The handlers of all sessions of this process. They end gracefully with their session, or with the process.</summary>
internal static class HandlerList
{
    private static readonly object Sync = new();

    /// <summary>A handler that is stopping stays here, so that the end of the session waits for it.</summary>
    private static readonly List<Entry> Entries = [];

    private static PosixSignalRegistration? _termination;
    private static int _lastId;

    /// <summary>Starts a handler of this session.</summary>
    /// <param name="begin">Creates the handler with its ID.</param>
    /// <param name="hasConsole">Whether the session may write to standard error, which in a background job would be a failure.</param>
    public static T Add<T>(Func<int, T> begin, bool hasConsole)
        where T : IHandlerRun
    {
        T run;
        lock (Sync)
        {
            if (_termination is null)
            {
                AppDomain.CurrentDomain.ProcessExit += (_, _) => RemoveAll(session: null);
                _termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnTermination);
            }

            run = begin(++_lastId);
            Entries.Add(new Entry(Session.Id, run));
        }

        if (Runspace.DefaultRunspace is { } session)
        {
            session.StateChanged += (_, change) =>
            {
                if (change.RunspaceStateInfo.State is RunspaceState.Closing or RunspaceState.Closed or RunspaceState.Broken)
                {
                    EndSession(session.InstanceId, hasConsole);
                }
            };
        }

        return run;
    }

    public static IReadOnlyList<IHandlerRun> Find(Guid session) =>
        [.. EntriesOf(session).Where(each => each.Stopping is null).Select(each => each.Run)];

    /// <summary>This session's handlers of a group or queue.</summary>
    public static IEnumerable<HandlerRun> FindMembers(string group) =>
        Find(Session.Id).OfType<HandlerRun>().Where(each => each.Group == group);

    /// <summary>Records that this session waits for a group or queue, or with null for any of them.</summary>
    public static void Watch(string? group)
    {
        foreach (HandlerRun run in group is null ? Find(Session.Id).OfType<HandlerRun>() : FindMembers(group))
        {
            run.IsWatched = true;
        }
    }

    /// <summary>Stops a handler, or waits for the stop that is in progress.</summary>
    public static Task RemoveAsync(IHandlerRun run, CancellationToken endGrace)
    {
        run.EndGraceOn(endGrace);
        lock (Sync)
        {
            return Entries.Find(each => each.Run == run) is { } entry
                ? entry.Stopping ??= Task.Run(() => StopAsync(entry), CancellationToken.None)
                : Task.CompletedTask;
        }
    }

    /// <summary>Stops the handlers of a session, or for null those of all sessions.</summary>
    public static void RemoveAll(Guid? session, CancellationToken endGrace = default) =>
        Task.WhenAll(EntriesOf(session).Select(each => RemoveAsync(each.Run, endGrace))).GetAwaiter().GetResult();

    private static Entry[] EntriesOf(Guid? session)
    {
        lock (Sync)
        {
            return [.. Entries.Where(each => session is null || each.Session == session)];
        }
    }

    private static async Task StopAsync(Entry entry)
    {
        try
        {
            await entry.Run.StopAsync().ConfigureAwait(false);
        }
        finally
        {
            lock (Sync)
            {
                Entries.Remove(entry);
            }
        }
    }

    private static void EndSession(Guid session, bool hasConsole)
    {
        foreach (IHandlerRun run in Find(session))
        {
            run.WarnsIfUnfinished = hasConsole;
        }

        RemoveAll(session);
    }

    /// <summary>The process ends when this returns, unless a foreground worker is waiting, whose script then continues.</summary>
    private static void OnTermination(PosixSignalContext signal)
    {
        signal.Cancel |= ForegroundWorker.IsActive;
        ForcedExit.Enable();
        Array.ForEach(EntriesOf(session: null), each => each.Run.Interrupt());
        RemoveAll(session: null);
    }

    private sealed record Entry(Guid Session, IHandlerRun Run)
    {
        public Task? Stopping { get; set; }
    }
}
