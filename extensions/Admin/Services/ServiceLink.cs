using System.IO.Pipes;

namespace Wiber.Admin.Services;

/// <summary>
/// A worker's two anonymous pipes to the service host that started it. Unlike signals, they work alike on Linux and Windows, and
/// they also stop the worker if the host is killed.
/// </summary>
internal static class ServiceLink
{
    /// <summary>Holds the handle for the readiness report, a space, and the handle whose end of file requests the stop.</summary>
    public const string Variable = "WIBER_SERVICE_LINK";

    /// <summary>The exit code of a watcher whose webhook was deleted. Its service stays down, because each start would post again.</summary>
    public const int NoRestartExitCode = 4;

    private static string? _readyHandle;

    public static bool IsOpen => _readyHandle is not null;

    /// <summary>Does nothing outside a service. Call it before starting any process, which would inherit the variable.</summary>
    public static void Open(Action onStop)
    {
        if (Environment.GetEnvironmentVariable(Variable)?.Split(' ') is not [var ready, var stop])
        {
            return;
        }

        Environment.SetEnvironmentVariable(Variable, null);
        _readyHandle = ready;
        var reader = new Thread(() =>
        {
            using var pipe = new AnonymousPipeClientStream(PipeDirection.In, stop);
            pipe.ReadByte();
            onStop();
        })
        {
            IsBackground = true,
        };
        reader.Start();
    }

    /// <summary>Reports, once, that the worker has joined, and how long its jobs may run after a stop request.</summary>
    public static void ReportReady(TimeSpan shutdownGrace)
    {
        if (_readyHandle is { } handle)
        {
            using var pipe = new AnonymousPipeClientStream(PipeDirection.Out, handle);
            pipe.Write(BitConverter.GetBytes(shutdownGrace.Ticks));
        }
    }
}
