using Wiber.Protocol.Processes;

namespace Wiber.Client.Processes;

/// <summary>Represents the state of a node's process at one moment.</summary>
/// <param name="State">The run state.</param>
/// <param name="Pid">The process ID, or null if the node is down.</param>
internal readonly record struct NodeProcessState(NodeRunState State, int? Pid)
{
    internal static NodeProcessState Of(NodePidFile? process) => process is null
        ? new NodeProcessState(NodeRunState.Down, null)
        : new NodeProcessState(process.IsSuspended() ? NodeRunState.Suspended : NodeRunState.Up, process.Pid);
}

/// <summary>Specifies whether a node's process is running.</summary>
internal enum NodeRunState
{
    /// <summary>The process is not running.</summary>
    Down,

    /// <summary>The process is running.</summary>
    Up,

    /// <summary>The process exists but is suspended.</summary>
    Suspended,
}
