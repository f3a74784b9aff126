using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>The disk of one process, with the mutants that omit an operation of the archive or the checkpoint.</summary>
/// <param name="disk">The machine's disk.</param>
/// <param name="mutant">The bug to inject.</param>
/// <param name="hasEnded">Whether the process has ended. Its archiver may still have to unwind, which must not clean up.</param>
internal sealed class ArchiveDisk(IDisk disk, Mutant mutant, Func<bool> hasEnded) : IDisk
{
    public string Root => disk.Root;

    public IReadOnlyList<string> List(string folder) => disk.List(folder);

    public bool Exists(string path) => !hasEnded() && disk.Exists(path);

    public void CreateFolder(string path) => disk.CreateFolder(path);

    public IDiskFile Create(string path, long bytes)
    {
        bool omitsSync = mutant == Mutant.ArchiveFileNotSynced ? IsArchiveFile(path)
            : mutant == Mutant.CheckpointNotSynced && path.StartsWith(StorageLayout.Checkpoint, StringComparison.Ordinal);
        return LyingDisk.Over(disk, omitsSync ? Mutant.SyncLies : Mutant.None).Create(path, bytes);
    }

    public IDiskFile Open(string path) => disk.Open(path);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path)
    {
        if (!hasEnded() && !(mutant == Mutant.ReplacedFileKept && IsArchiveFile(path)))
        {
            disk.Delete(path);
        }
    }

    public void SyncFolder(string folder)
    {
        if (mutant != Mutant.ManifestNotDurable || folder != StorageLayout.ArchiveFolder)
        {
            disk.SyncFolder(folder);
        }
    }

    public static bool IsArchiveFile(string path) => path.EndsWith(ListedFile.Suffix, StringComparison.Ordinal);
}
