using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Background.Recovery;

/// <summary>
/// Finds files that were corrupted or deleted while the node runs, and rewrites those whose content the node still has. It leaves
/// corrupt log records to the <see cref="Recovery.RecoveryJob"/>. The archiver verifies its blocks and the checkpoint itself.
/// </summary>
internal sealed class ScrubJob(
    OwnedDisk disk, LogStore log, ArchiveStore archive, Action<int> scrubState, RepairHistory repairs, ILogger logger) : IBackgroundTask
{
    /// <summary>The average rate for each kind of file. It is low enough to run all the time.</summary>
    public const int BytesPerSecond = 256 * 1024;

    private static readonly string[] ConstantFiles = [StorageLayout.Identity, StorageLayout.Restored];

    private readonly Dictionary<string, byte[]> _constants =
        ConstantFiles.Where(disk.Exists).ToDictionary(path => path, path => SmallFile.Read(disk, path));

    public string Name => "scrub";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        disk.Verify();
        repairs.Refresh();

        // The log is first: if its folder is gone, nothing else is worth rewriting.
        DiskFullException? failure = ScrubLog();
        Repair(StorageLayout.Vote, log.RepairSlots);
        Repair(StorageLayout.Members, log.RepairSlots);
        SkipIfLocked(log.RefreshCommitMark);
        Repair(ArchiveManifest.Path, _ => archive.RepairManifest());
        foreach (string path in _constants.Keys)
        {
            Repair(path, RepairConstant);
        }

        archive.FindMissing();
        scrubState(BytesPerSecond);
        return failure is null ? [] : throw failure;
    }

    private static void SkipIfLocked(Action check)
    {
        try
        {
            check();
        }
        catch (FileAccessException)
        {
            // A file that a virus scanner holds is not corrupt, and must not keep the others from being verified.
        }
    }

    /// <summary>Returns the error if a deleted segment cannot be restored for lack of space.</summary>
    private DiskFullException? ScrubLog()
    {
        try
        {
            SkipIfLocked(() => log.Scrub(BytesPerSecond).ForEach(Report));
            return null;
        }
        catch (DiskFullException exception)
        {
            return exception;
        }
    }

    private void Repair(string path, Func<string, bool> repair) => SkipIfLocked(() =>
    {
        if (repair(path))
        {
            Report(path);
        }
    });

    private bool RepairConstant(string path)
    {
        if (SmallFile.Matches(disk, path, _constants[path]))
        {
            return false;
        }

        SmallFile.Create(disk, path, _constants[path]);
        return true;
    }

    private void Report(string path)
    {
        repairs.Record();
        logger.LogWarning("SCRUB -> rewrote {Folder}/{File}, which was corrupt or missing; check the disk", disk.Root, path);
    }
}
