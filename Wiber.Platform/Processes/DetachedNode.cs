namespace Wiber.Platform.Processes;

/// <summary>Defines the output with which a node started with <c>--detached</c> signals its launcher.</summary>
internal static class DetachedNode
{
    /// <summary>The option that runs the watchdog of an ephemeral cluster. The owner's process ID and the path of cluster.toml follow.</summary>
    public const string EndWithOption = "--end-with";

    /// <summary>The watchdog deletes only a folder whose name has this prefix.</summary>
    public const string EphemeralFolderPrefix = "wiber-";

    /// <summary>
    /// The line that the node writes to standard output when its ports are open, before it detaches from the terminal.
    /// </summary>
    public const string UpLine = "wiber-node: up";

    /// <summary>Determines whether the node's output so far contains that line.</summary>
    public static bool SaysUp(string output) =>
        output.Split('\n').SkipLast(1).Any(line => line.TrimEnd('\r') == UpLine);
}
