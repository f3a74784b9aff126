using System.ComponentModel;
using System.Text;
using Wiber.Client.Services;
using Wiber.Client.Text;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Handlers;

/// <summary>Keeps the session of a worker service alive. Only the command line that Install-WiberWorker generates may call it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class WorkerSession
{
    private static readonly TaskCompletionSource StopRequest = new();

    /// <summary>Connects to the service host, before the script runs.</summary>
    public static void Begin()
    {
        Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        ServiceLink.Open(StopRequest.SetResult);
    }

    /// <summary>Waits until the service stops or a handler ends, stops all handlers, and returns the exit code.</summary>
    public static int Run()
    {
        IReadOnlyList<HandlerRun> runs = HandlerList.Find(Session.Id);
        if (runs.Count == 0)
        {
            Log("wiber: the script registered no handler; call Register-WiberHandler in it");
            return 1;
        }

        ServiceLink.ReportReady(runs.Max(run => run.ShutdownGrace));
        int ended = Task.WaitAny([.. runs.Select(run => run.Completion), StopRequest.Task]);
        if (ended < runs.Count)
        {
            Log($"wiber: the handler of {runs[ended].Topic} ended: {runs[ended].Completion.Exception?.InnerException?.Message}");
        }

        HandlerList.RemoveAll(Session.Id);
        return ended < runs.Count ? 1 : 0;
    }

    /// <summary>Logs a line in a service or a foreground worker, because Get-WiberHandler cannot reach their sessions.</summary>
    internal static void Log(string line)
    {
        if (ServiceLink.IsOpen || ForegroundWorker.IsLogging)
        {
            Console.Error.WriteLine(Console.IsErrorRedirected ? line : TerminalText.EscapeLines(line));
        }
    }
}
