using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// Stores the <see cref="TermHistory"/> before the log deletes entries. Safety does not depend on the file, so an invalid one is
/// ignored. Little-endian:
/// <code>
/// 0 u32 CRC-32C of the rest   4 u64 disk number   12 ranges
/// </code>
/// </summary>
internal sealed class TermsFile(IDisk disk, ulong diskNumber, LogLink previous, IEnumerable<TermStart> logTerms)
{
    private const int DiskOffset = 4;
    private const int RangesOffset = 12;

    private readonly List<TermStart> _logTerms = [.. logTerms];
    private Term _savedTerm = previous.Term;

    public TermHistory History { get; private set; } = Read(disk, diskNumber).With(previous);

    /// <summary>The history with the terms of the log up to a committed entry.</summary>
    public TermHistory ExtendTo(LogIndex committed) => History.With(_logTerms, committed);

    /// <summary>Call it before the plan changes the log.</summary>
    public void Follow(PersistPlan plan)
    {
        if (plan.Reset is { } reset)
        {
            _logTerms.Clear();
            Save(History.With(reset.Terms.Ranges).With(reset.Link));
        }

        while (_logTerms is [.., var last] && last.FirstIndex >= plan.TruncateFrom)
        {
            _logTerms.RemoveAt(_logTerms.Count - 1);
        }

        foreach (LogEntry entry in plan.Entries)
        {
            if (_logTerms.Count == 0 || _logTerms[^1].Term != entry.Term)
            {
                _logTerms.Add(new TermStart(entry.Term, entry.Index));
            }
        }
    }

    /// <summary>Call it before the log deletes the entries up to this one.</summary>
    public void RemovePrefix(LogIndex last)
    {
        Save(ExtendTo(last));
        _logTerms.RemoveRange(0, Math.Max(0, _logTerms.FindLastIndex(start => start.FirstIndex <= last)));
    }

    private static TermHistory Read(IDisk disk, ulong diskNumber)
    {
        try
        {
            if (disk.Exists(StorageLayout.Terms + StorageLayout.TemporarySuffix))
            {
                disk.Delete(StorageLayout.Terms + StorageLayout.TemporarySuffix);
            }

            ReadOnlySpan<byte> content = disk.Exists(StorageLayout.Terms) ? SmallFile.Read(disk, StorageLayout.Terms) : [];
            TermHistory history = TermHistory.Read(content[Math.Min(RangesOffset, content.Length)..]);
            return content.SequenceEqual(Encode(history, diskNumber)) ? history : TermHistory.Empty;
        }
        catch (StorageException)
        {
            return TermHistory.Empty;
        }
    }

    private static byte[] Encode(TermHistory history, ulong diskNumber)
    {
        byte[] content = new byte[RangesOffset + history.Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(DiskOffset), diskNumber);
        history.Write(content.AsSpan(RangesOffset));
        BinaryPrimitives.WriteUInt32LittleEndian(content, Crc32C.Compute(content.AsSpan(DiskOffset)));
        return content;
    }

    private void Save(TermHistory history)
    {
        History = history;

        // One write for each term is enough, because the start of the log extends the newest range after a restart.
        if (history.Ranges is not [.., var newest] || newest.Term == _savedTerm)
        {
            return;
        }

        try
        {
            SmallFile.Create(disk, StorageLayout.Terms, Encode(history, diskNumber));
            _savedTerm = newest.Term;
        }
        catch (StorageException exception) when (exception is DiskFullException or FileAccessException)
        {
            // A full disk must still delete segments. The next removal retries.
        }
    }
}
