using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>What the <see cref="Archiver"/> works with. It has no thread or clock, so the simulator runs it too.</summary>
internal sealed record ArchiverParts(
    MessageBroker Broker, IBrokerStore Store, LogStore Log, ArchiveStore Archive, StateCheckpoint Checkpoint, ILogger Logger)
{
    /// <summary>Sends a request to the other nodes until one serves it; returns null if none does.</summary>
    public Func<CopyRequest, ArchivePage?> Fetch { get; init; } = _ => null;

    /// <summary>Starts the search for messages that no node serves.</summary>
    public Func<SearchFiles> StartSearch { get; init; } = () => _ => [];

    /// <summary>Called between blocks. It may sleep, or throw <see cref="OperationCanceledException"/>.</summary>
    public Action Pace { get; init; } = () => { };

    /// <summary>Called once for each incident that needed a repair of archive files or the checkpoint.</summary>
    public Action OnRepaired { get; init; } = () => { };

    public ArchiveOptions Options { get; init; } = new();

    public SpaceLedger Space => Archive.Space;

    public bool IsSpaceLow => Space.Level >= SpaceLevel.Low;

    /// <summary>Limits a file so that it can still be rewritten when the disk has filled up.</summary>
    public long FileBytesMax => Math.Min(Math.Min(Options.FileBytesMax, Space.FileBytesMax), Space.Available(SpacePurpose.Rewrite));

    /// <summary>A copy that gains little must leave the ballast, because another program may take the space that it frees.</summary>
    public static SpacePurpose PurposeOf(SpaceUsage original) =>
        original.DeadBytes > original.Bytes / 8 ? SpacePurpose.Reclaim : SpacePurpose.Rewrite;
}

/// <summary>The thresholds of archiving.</summary>
internal sealed record ArchiveOptions
{
    /// <summary>How long live data stays in a sealed segment, or in a half-dead file, in case it expires by itself.</summary>
    public long SettleMs { get; init; } = 10_000;

    /// <summary>The live bytes of the log that go into one file, unless a single segment has more.</summary>
    public long StepBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The size up to which files are merged.</summary>
    public long FileBytesMax { get; init; } = 256 * 1024 * 1024;

    /// <summary>Whether the <see cref="ArchivePacer"/> paces the work in real time.</summary>
    public bool IsThrottled { get; init; } = true;

    /// <summary>The least number of files in a merge.</summary>
    public int MergeFilesMin { get; init; } = 8;

    /// <summary>The first backoff after work failed for lack of space or of a node with the data. It doubles up to 64 times this.</summary>
    public long BackoffMs { get; init; } = 500;

    /// <summary>The bytes that one round verifies in the background.</summary>
    public long ScrubBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The longest time between two verifications of the whole archive.</summary>
    public long ScrubIntervalMs { get; init; } = 7L * 24 * 60 * 60 * 1000;
}

/// <summary>Exponential backoff for one kind of work.</summary>
internal sealed class ArchiveBackoff(long firstMs)
{
    private const int DoublingsMax = 6;

    private int _failures;
    private long _retryAtMs = long.MinValue;

    public bool IsDue(long nowMs) => nowMs >= _retryAtMs;

    /// <summary>Records the result of an attempt, and returns it.</summary>
    public bool Note(bool isSuccess, long nowMs)
    {
        _retryAtMs = isSuccess ? long.MinValue : nowMs + (firstMs << _failures);
        _failures = isSuccess ? 0 : Math.Min(_failures + 1, DoublingsMax);
        return isSuccess;
    }
}
