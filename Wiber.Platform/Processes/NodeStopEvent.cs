using System.Runtime.Versioning;
using Wiber.Protocol.Processes;

namespace Wiber.Platform.Processes;

/// <summary>
/// Represents the named event, <c>Global\wiber-node-PID-TOKEN</c>, that requests a graceful stop on Windows, which has no
/// SIGTERM. The node registers for it at startup, and the stopping process sets it.
/// </summary>
[SupportedOSPlatform("windows")]
internal sealed class NodeStopEvent : IDisposable
{
    private readonly EventWaitHandle _handle;
    private readonly RegisteredWaitHandle _registration;

    private NodeStopEvent(EventWaitHandle handle, RegisteredWaitHandle registration)
    {
        _handle = handle;
        _registration = registration;
    }

    /// <summary>Registers a callback that runs once, on a thread pool thread, when this process is asked to stop.</summary>
    public static NodeStopEvent Register(Action stop)
    {
        NodePidFile self = NodePidFiles.OfThisProcess("", "");
        var handle = new EventWaitHandle(false, EventResetMode.ManualReset, NameOf(self.Pid, self.StartToken));
        RegisteredWaitHandle registration = ThreadPool.RegisterWaitForSingleObject(
            handle, (_, _) => stop(), null, Timeout.Infinite, executeOnlyOnce: true);
        return new NodeStopEvent(handle, registration);
    }

    /// <summary>Removes the registration.</summary>
    public void Dispose()
    {
        _registration.Unregister(null);
        _handle.Dispose();
    }

    /// <summary>Asks a process to end; false if it does not listen.</summary>
    internal static bool TrySet(int pid, string startToken)
    {
        if (!EventWaitHandle.TryOpenExisting(NameOf(pid, startToken), out EventWaitHandle? handle))
        {
            return false;
        }

        using (handle)
        {
            return handle.Set();
        }
    }

    private static string NameOf(int pid, string startToken) => $@"Global\wiber-node-{pid}-{startToken}";
}

/// <summary>Specifies how a node stopped.</summary>
internal enum NodeStopOutcome
{
    /// <summary>The node was not running.</summary>
    WasDown,

    /// <summary>The node stopped gracefully.</summary>
    Stopped,

    /// <summary>The node did not stop in time and was killed.</summary>
    Killed,
}
