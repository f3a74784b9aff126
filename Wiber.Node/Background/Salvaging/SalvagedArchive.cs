using Wiber.Client.Messages;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Salvaging;

/// <summary>
/// Builds an archive of all surviving messages. Those of the log move there too, because only the archive can have gaps. Intact files
/// are used in place, and new ones are written to the work folder.
/// </summary>
internal sealed class SalvagedArchive(
    AppliedState state, IDisk work, SpaceLedger space, CancellationToken cancellationToken) : IDisposable
{
    private const long LogBytesPerFile = 64 * 1024 * 1024;

    private readonly List<ArchiveWriter> _writers = [];
    private readonly List<ArchiveFile> _files = [];
    private Queue<LocatedEntry> _logged = [];
    private LogIndex _through;
    private ulong _lastId;

    public ArchiveView Build(IDisk disk, ArchiveView source, IEnumerable<LocatedEntry> logged)
    {
        work.CreateFolder(StorageLayout.ArchiveFolder);
        LogIndex last = state.Applied.Index;
        _logged = new Queue<LocatedEntry>(logged);
        _lastId = source.Files.Select(file => file.Listed.Id).DefaultIfEmpty().Max();
        foreach (ArchiveFile file in source.Files.TakeWhile(file => file.Listed.After < last))
        {
            AddLog(file.Listed.After);
            if (file.Listed.Through <= last && IsIntact(file))
            {
                _files.Add(file);
                Advance(file.Listed.Through);
            }
            else
            {
                Write(LogIndex.Min(file.Listed.Through, last), file.IsLost ? RecoverBlocks(disk, file.Listed) : file);
            }
        }

        AddLog(last);
        return new ArchiveView(last, [.. _files], new BlockCache()) { Marks = new ArchiveMarks(last) };
    }

    /// <summary>Reads the new archive back, in the order of each partition.</summary>
    public IEnumerable<(PartitionState Partition, ArchivedEntry Entry)> ReadAll() =>
        from file in _files
        from slot in Enumerable.Range(0, file.Blocks.Length)
        let partition = Find(file.Blocks[slot].Partition)
        where partition is not null
        from entry in Read(file, slot)
        select (partition, entry);

    public void Dispose() => _writers.ForEach(writer => writer.Dispose());

    private static ArchivedEntry? ToArchived(LocatedEntry located)
    {
        LogEntry entry = located.Record.Read();
        return MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
            && located.Partition.TryFindEntry(entry.Index, batch.Count, located.BaseOffset, out PartitionEntry messages)
            && messages.HasMessages
                ? MessageCopier.ToArchived(entry, batch, messages)
                : null;
    }

    private PartitionState? Find(ArchivedPartition key) => state.Topics.Find(key.Topic)?.FindPartition(key.Partition);

    private List<ArchivedEntry> Read(ArchiveFile file, int slot)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return file.ReadEntries(slot, bytes => new byte[bytes]);
    }

    private List<ArchivedEntry> ReadIfIntact(ArchiveFile file, int slot)
    {
        try
        {
            return Read(file, slot);
        }
        catch (ArchiveCorruptException)
        {
            return [];
        }
    }

    private bool IsIntact(ArchiveFile file) =>
        file.Corruption is null && Enumerable.Range(0, file.Blocks.Length).All(slot => ReadIfIntact(file, slot).Count > 0);

    private ArchiveFile? RecoverBlocks(IDisk disk, ListedFile listed)
    {
        if (!disk.Exists(listed.Path))
        {
            return null;
        }

        ArchiveWriter writer = CreateWriter(listed.Through);
        using IDiskFile file = disk.Open(listed.Path);
        foreach ((ArchiveBlock block, byte[] stored) in IntactBlocks.Read(file, listed.Bytes, block => writer.Accepts(block)))
        {
            writer.Add(block, stored);
        }

        return writer.Complete();
    }

    private void AddLog(LogIndex through)
    {
        while (_through < through)
        {
            long bytes = 0;
            LocatedEntry? last =
                _logged.FirstOrDefault(each => each.Record.Index >= through || (bytes += each.Record.Bytes) > LogBytesPerFile);
            Write(LogIndex.Min(last?.Record.Index ?? through, through), null);
        }
    }

    /// <summary>Writes the next range. The log can still have entries that are corrupt in the file, so both are merged.</summary>
    private void Write(LogIndex through, ArchiveFile? file)
    {
        ArchiveWriter writer = CreateWriter(through);
        var blocks = new BlockBuilder(writer.Add);
        ILookup<ArchivedPartition, LocatedEntry> logged = Advance(through).ToLookup(entry => entry.Partition.ArchiveKey);
        ILookup<ArchivedPartition, int> slots =
            Enumerable.Range(0, file?.Blocks.Length ?? 0).ToLookup(slot => file!.Blocks[slot].Partition);
        IEnumerable<ArchivedPartition> keys = logged.Select(each => each.Key).Union(slots.Select(each => each.Key));
        foreach (ArchivedPartition key in keys.Where(key => Find(key) is not null).OrderBy(key => key.Order))
        {
            int blockBytes = MessageCopier.BlockBytesOf(state.Topics.Find(key.Topic)!);
            IEnumerable<ArchivedEntry> archived = slots[key].SelectMany(slot => ReadIfIntact(file!, slot));
            foreach (ArchivedEntry entry in Merge(archived, logged[key]).TakeWhile(entry => entry.Entry.Index <= through))
            {
                blocks.Add(key, entry, blockBytes);
            }
        }

        blocks.Flush();
        if (writer.Complete() is { } written)
        {
            _files.Add(written);
        }
    }

    private static IEnumerable<ArchivedEntry> Merge(IEnumerable<ArchivedEntry> archived, IEnumerable<LocatedEntry> logged)
    {
        using IEnumerator<ArchivedEntry> log = logged.Select(ToArchived).OfType<ArchivedEntry>().GetEnumerator();
        bool hasMore = log.MoveNext();
        foreach (ArchivedEntry entry in archived)
        {
            for (; hasMore && log.Current.Entry.Index <= entry.Entry.Index; hasMore = log.MoveNext())
            {
                if (log.Current.Entry.Index < entry.Entry.Index)
                {
                    yield return log.Current;
                }
            }

            yield return entry;
        }

        for (; hasMore; hasMore = log.MoveNext())
        {
            yield return log.Current;
        }
    }

    /// <summary>Moves past a range, and returns its log entries.</summary>
    private List<LocatedEntry> Advance(LogIndex through)
    {
        var entries = new List<LocatedEntry>();
        while (_logged.TryPeek(out LocatedEntry? next) && next.Record.Index <= through)
        {
            entries.Add(_logged.Dequeue());
        }

        _through = through;
        return entries;
    }

    private ArchiveWriter CreateWriter(LogIndex through)
    {
        var listed = new ListedFile(++_lastId, _through, through, 0);

        // The files are deleted with the work folder.
        _writers.Add(
            new ArchiveWriter(work, listed, space, SpacePurpose.Rewrite, cancellationToken.ThrowIfCancellationRequested, _ => { }));
        return _writers[^1];
    }
}
