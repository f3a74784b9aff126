using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Archiving;

/// <summary>How much of the archive is live. It is computed from the indexes of the files, without reading a block.</summary>
internal sealed class ArchiveUsage
{
    public static readonly ArchiveUsage Empty = new();

    private readonly List<FileUsage> _files = [];
    private readonly Dictionary<int, SpaceUsage> _topics = [];

    /// <summary>The files, in log order.</summary>
    public IReadOnlyList<FileUsage> Files => _files;

    /// <summary>The usage of each topic, by its number.</summary>
    public IReadOnlyDictionary<int, SpaceUsage> Topics => _topics;

    public SpaceUsage Total { get; private set; }

    /// <summary>The last entry of the measured files.</summary>
    public LogIndex Through => _files is [.., var last] ? last.File.Listed.Through : LogIndex.Zero;

    /// <summary>The number of partitions in all files together, to which the cost of measuring is proportional.</summary>
    public int RunCount { get; private set; }

    /// <param name="archive">The archive.</param>
    /// <param name="topics">The topics.</param>
    /// <param name="applied">An entry that <paramref name="topics"/> has applied.</param>
    public static ArchiveUsage Measure(ArchiveView archive, TopicTable topics, LogIndex applied)
    {
        var usage = new ArchiveUsage();

        // A node that catches up has files of entries that it has not applied, and of topics that it does not know yet.
        foreach (ArchiveFile file in archive.Files.TakeWhile(file => file.Listed.Through <= applied))
        {
            usage.Add(file, topics);
        }

        return usage;
    }

    /// <summary>
    /// The live bytes of a partition's blocks. A file with none is deleted unread, so the result must not be rounded down to 0: the
    /// description of every block that retention has not passed counts as live.
    /// </summary>
    private static long MeasureLive(ArchiveFile file, PartitionState partition, int end)
    {
        int first = file.Seek(partition.ArchiveKey, LogIndex.Zero, partition.Bounds.FirstOffset);
        long live = file.BytesBetween(first, end);

        // Retention cuts only the first block, so the others usually need no visit.
        int second = Math.Min(first + 1, end);
        bool mayHaveGaps = second < end && partition.MayHaveGaps(file.Blocks[second].FirstOffset, file.Blocks[end - 1].EndOffset);
        int checkedEnd = mayHaveGaps ? end : second;
        for (int slot = first; slot < checkedEnd; slot++)
        {
            ArchiveBlock block = file.Blocks[slot];
            long retained = Math.Min(block.MessageCount, partition.CountRetained(block.FirstOffset, block.EndOffset));
            live -= block.StoredBytes - (block.StoredBytes * retained / block.MessageCount);
        }

        return live;
    }

    private void Add(ArchiveFile file, TopicTable topics)
    {
        SpaceUsage space = default;
        long deletedTopicBytes = 0;
        for (int first = 0, end; first < file.Blocks.Length; first = end)
        {
            ArchivedPartition key = file.Blocks[first].Partition;
            end = file.Seek(key.Next, LogIndex.Zero, 0);
            PartitionState? partition = topics.Find(key.Topic)?.FindPartition(key.Partition);
            var run = new SpaceUsage(file.BytesBetween(first, end), partition is null ? 0 : MeasureLive(file, partition, end));
            space += run;
            deletedTopicBytes += partition is null ? run.Bytes : 0;
            _topics[key.Topic] = _topics.GetValueOrDefault(key.Topic) + run;
            RunCount++;
        }

        _files.Add(new FileUsage(file, space, deletedTopicBytes));
        Total += space;
    }
}

/// <summary>Bytes on disk, and how many of them hold live messages.</summary>
internal readonly record struct SpaceUsage(long Bytes, long LiveBytes)
{
    public long DeadBytes => Bytes - LiveBytes;

    public static SpaceUsage operator +(SpaceUsage left, SpaceUsage right) =>
        new(left.Bytes + right.Bytes, left.LiveBytes + right.LiveBytes);
}

/// <summary>How much of an archive file is live.</summary>
/// <param name="File">The file.</param>
/// <param name="Space">The usage of its blocks; zero if the file is lost.</param>
/// <param name="DeletedTopicBytes">The dead bytes that belong to deleted topics.</param>
internal readonly record struct FileUsage(ArchiveFile File, SpaceUsage Space, long DeletedTopicBytes);
