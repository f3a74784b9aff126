using System.ComponentModel;
using System.Globalization;
using System.Text;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Admin.Services;
using Wiber.PowerShell.Connection;
using Wiber.Protocol.Text;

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
        IReadOnlyList<IHandlerRun> runs = HandlerList.Find(Session.Id);
        if (runs.Count == 0)
        {
            Log("wiber: the script registered no handler; call Register-WiberHandler in it");
            return 1;
        }

        ServiceLink.ReportReady(runs.Max(run => run.ShutdownGrace));
        int exitCode = WaitForEnd([.. runs]);
        HandlerList.RemoveAll(Session.Id);
        return exitCode;
    }

    /// <summary>Logs a text in a service or a foreground worker, because Get-WiberHandler cannot reach their sessions.</summary>
    internal static void Log(string text, Message? message = null)
    {
        if (ServiceLink.IsOpen || ForegroundWorker.IsLogging)
        {
            // The log of a service adds the time itself.
            string prefix = (ServiceLink.IsOpen ? "" : DateTime.Now.ToString("yyyy-MM-dd HH:mm:ss ", CultureInfo.InvariantCulture))
                + (message is null ? "" : $"{TerminalText.Escape(HandlerLog.NameOf(message))} ");
            string lines = prefix + PlainText.Of(text).ReplaceLineEndings(Environment.NewLine + prefix);
            Console.Error.WriteLine(Console.IsErrorRedirected ? lines : TerminalText.EscapeLines(lines));
        }
    }

    /// <summary>Writes a warning of a handler's client, even in an interactive session, where no cmdlet may be running.</summary>
    internal static void Warn(string text) => Console.Error.WriteLine($"WARNING: {TerminalText.EscapeLines(text)}");

    /// <summary>A deleted webhook ends only its own handler, because a restart would not repair it.</summary>
    private static int WaitForEnd(List<IHandlerRun> runs)
    {
        while (runs.Count > 0)
        {
            int ended = Task.WaitAny([.. runs.Select(run => run.Completion), StopRequest.Task]);
            if (ended == runs.Count)
            {
                return 0;
            }

            Exception? error = runs[ended].Completion.Exception?.InnerException;
            Log($"wiber: the handler of {runs[ended].Topic} ended: {error?.Message}");
            if (error is not DeliveryException)
            {
                return 1;
            }

            runs.RemoveAt(ended);
        }

        return ServiceLink.NoRestartExitCode;
    }
}
