namespace Wiber.PowerShell.Handlers;

/// <summary>A script block that handles the messages of a topic in the background, as it was when it was asked for.</summary>
public sealed class WiberHandler
{
    /// <summary>Its number.</summary>
    public int Id { get; internal init; }

    /// <summary>
    /// The source of its work: "queue reports", "topic orders (billing)" with the consumer group, or "problems".
    /// </summary>
    public string Source { get; internal init; } = "";

    /// <summary>The topic.</summary>
    public string Topic { get; internal init; } = "";

    /// <summary>The group.</summary>
    public string Group { get; internal init; } = "";

    /// <summary>Its name in the group.</summary>
    public string Member { get; internal init; } = "";

    /// <summary>Running, Stopped, or Failed: then LastError says why.</summary>
    public HandlerState State { get; internal init; }

    /// <summary>Messages that are done.</summary>
    public long Handled { get; internal init; }

    /// <summary>How many were done in a second lately.</summary>
    public double Rate { get; internal init; }

    /// <summary>Attempts that failed.</summary>
    public long Failures { get; internal init; }

    /// <summary>Messages that were given up.</summary>
    public long DeadLetters { get; internal init; }

    /// <summary>Messages of the topic that its group has before it; null if the cluster does not answer.</summary>
    public long? Lag { get; internal init; }

    /// <summary>Why the last attempt failed, or the handler ended; null if neither did.</summary>
    public string? LastError { get; internal init; }

    /// <summary>The last warning that the script block wrote, such as for a rejected reply, or null.</summary>
    public string? LastWarning => Warnings is [.., var last] ? last.Text : null;

    /// <summary>The last 100 warnings that the script block wrote, oldest first.</summary>
    public IReadOnlyList<WiberHandlerLogEntry> Warnings { get; internal init; } = [];

    /// <summary>
    /// The last 100 objects that the script block wrote, oldest first: all streams except warnings and progress.
    /// </summary>
    public IReadOnlyList<WiberHandlerLogEntry> Output { get; internal init; } = [];

    /// <summary>The maximum number of messages that the handler processes concurrently.</summary>
    public int Parallel { get; internal init; }

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; internal init; } = "";
}

/// <summary>Whether a handler is at work.</summary>
public enum HandlerState
{
    /// <summary>It handles messages as they come.</summary>
    Running,

    /// <summary>It was told to end.</summary>
    Stopped,

    /// <summary>It cannot go on, such as because another member has its name.</summary>
    Failed,
}
