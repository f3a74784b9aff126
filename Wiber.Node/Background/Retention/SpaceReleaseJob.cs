using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Retention;

/// <summary>Returns the space of <see cref="DeletedFiles"/> to the file system, with pauses in which the log can sync.</summary>
internal sealed class SpaceReleaseJob(DeletedFiles files) : IBackgroundTask
{
    private const int StepMs = 50;
    private const int IdleMs = 1_000;
    private const int HeadroomDivisor = 8;

    /// <summary>The steps of a larger backlog would leave no pause.</summary>
    private const long BacklogBytesMax = 8L * 1024 * 1024 * 1024;

    public string Name => "space_release";

    public int IntervalMs => files.Bytes > 0 ? StepMs : IdleMs;

    /// <summary>Returns <see cref="DeletedFiles.BytesMax"/>. Space matters more than latency once the disk is low.</summary>
    public static long BytesMaxOf(DiskUsage? usage) =>
        usage is { IsLow: false } disk ? Math.Min(disk.HeadroomBytes / HeadroomDivisor, BacklogBytesMax) : 0;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        files.Release();
        return [];
    }
}
