namespace Wiber.Tui.Monitor.Keys;

/// <summary>What a key does.</summary>
internal enum MonitorCommand
{
    FocusNode,
    FocusNext,
    FocusPrevious,
    KillNode,
    StopNode,
    StartNode,
    RestartNode,
    SuspendOrResumeNode,
    CutNode,
    SlowNode,
    HealNode,
    TransferLeader,
    StartAll,
    StopAll,
    Publish,
    CancelJob,
    RetryJob,
    BrowseJobs,
    NextJobState,
    PreviousJobState,
    NextJobs,
    FirstJobs,
    BrowseTopics,
    BrowseGroups,
    ShowEvents,
    ScrollUp,
    ScrollDown,
    PageUp,
    PageDown,
    ScrollToStart,
    ScrollToEnd,
    ScrollLeft,
    ScrollRight,
    ToggleFollow,
    ToggleWrap,
    ToggleTimestamps,
    ToggleZoom,
    Filter,
    Search,
    SearchOlder,
    SearchNewer,
    OpenSelected,
    CopyShellLine,
    CopyCmdlet,
    ToggleMouse,
    Redraw,
    Commands,
    Help,
    NextTheme,
    Leave,
    Back,
    SuspendMonitor,
    Quit,
    Accept,
    Decline,
    Confirm,
    Cancel,
    NextField,
    PreviousField,
    EraseField,
}

/// <summary>Classifies commands.</summary>
internal static class MonitorCommands
{
    /// <summary>True for the commands that <c>--read-only</c> disables.</summary>
    public static bool ChangesCluster(this MonitorCommand command) =>
        command is >= MonitorCommand.KillNode and <= MonitorCommand.RetryJob;
}
