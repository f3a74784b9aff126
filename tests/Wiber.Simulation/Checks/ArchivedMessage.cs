using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Checks;

/// <summary>A message that has a copy in an archive file.</summary>
internal readonly record struct ArchivedMessage(ArchivedPartition Partition, long Offset, LogEnd Entry)
{
    /// <summary>Reads the archive files under a folder, whether a manifest lists them or not.</summary>
    public static IEnumerable<ArchivedMessage> Scan(SimulatedDisk disk, string folder) => disk.Paths
        .Where(path => path.StartsWith(folder, StringComparison.Ordinal) && ArchiveDisk.IsArchiveFile(path))
        .SelectMany(path => Read(disk.ReadAll(path)));

    public bool IsLive(ModelTopics topics)
    {
        (int number, int position) = Partition;
        return topics.All.First(each => each.Number == number) is { DeletedAt: null } topic && topic.Partitions[position] is var partition
            && Offset >= partition.FirstOffset && !partition.IsHole(Offset) && !partition.IsAborted(Offset);
    }

    private static List<ArchivedMessage> Read(byte[] content)
    {
        var disk = new SimulatedDisk();
        string path = default(ListedFile).Path;
        disk.WriteAll(path, content);
        using var file = ArchiveFile.Open(disk, ArchiveFile.ReadFooter(disk, path) ?? default);
        return
        [
            .. from slot in Enumerable.Range(0, file.Blocks.Length)
               from entry in ReadIfIntact(file, slot)
               from offset in Enumerable.Range((int)entry.BaseOffset, (int)(entry.EndOffset - entry.BaseOffset))
               select new ArchivedMessage(file.Blocks[slot].Partition, offset, new LogEnd(entry.Entry.Term, entry.Entry.Index)),
        ];
    }

    private static List<ArchivedEntry> ReadIfIntact(ArchiveFile file, int slot)
    {
        try
        {
            return file.ReadEntries(slot, bytes => new byte[bytes]);
        }
        catch (ArchiveCorruptException)
        {
            return [];
        }
    }
}
