using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>
/// Consecutive entries that are corrupt or missing. A record has the same bytes on every node except for its write mark, so any
/// node's copy fits into the gap, and the checksum chain proves that it is the right one.
/// </summary>
/// <param name="Header">The header that the segment should have.</param>
/// <param name="Position">The byte at which the gap starts.</param>
/// <param name="After">The last intact entry before the gap.</param>
/// <param name="Write">The number of the write that the first record belongs to.</param>
/// <param name="End">The last entry. The gap has no entries if only the segment's header or unused space is corrupt.</param>
/// <param name="Cause">The file, the position and the fault, for the log.</param>
internal sealed record LogGap(SegmentHeader Header, long Position, LogLink After, ulong Write, GapEnd End, string Cause)
{
    /// <summary>The first entry of the segment.</summary>
    public LogIndex First => Header.Previous.Index.Next;

    public LogIndex Through => End.Index;

    public bool IsHeaderCorrupt { get; init; }

    /// <inheritdoc cref="TolerantFile.HasFailed"/>
    public bool IsUnreadable { get; init; }

    /// <summary>Whether unknown entries may follow <see cref="Through"/>, because the gap reaches the end of the log.</summary>
    public bool IsOpen => End.NextWrite is null;

    /// <summary>Whether a chain of entries that ends with <see cref="End"/> also meets the start of the gap.</summary>
    public bool Fits(IReadOnlyList<LogEntry> entries) =>
        (entries.Count == 0 || entries[0].Header.Chain == After.Checksum)
        && (End.Position is null || End.Position == Position + LogEntry.MeasureBytes(entries));

    /// <summary>Writes the entries durably.</summary>
    public void Fill(IDiskFile file, IReadOnlyList<LogEntry> entries)
    {
        // One write of whole sectors replaces unreadable ones, whereas a partial write would have to read them.
        using var content = new MemoryStream();
        if (IsHeaderCorrupt)
        {
            content.Write(Header.ToBytes());
        }

        // The original boundaries between the writes are lost. Any others are valid if their number is the same.
        ulong write = Write;
        ulong nextWrite = End.NextWrite ?? (Write + 1);
        for (int i = 0; i < entries.Count; i++)
        {
            bool isLastOfWrite = write + (ulong)(entries.Count - i) <= nextWrite;
            LogRecordHeader.WriteMark(entries[i].Record.Span, WriteMark.Of(write, isLastOfWrite).Value);
            content.Write(entries[i].Record.Span);
            write += isLastOfWrite ? 1u : 0;
        }

        file.Write([content.GetBuffer().AsMemory(0, (int)content.Length)], IsHeaderCorrupt ? 0 : Position);
        file.Sync();
    }
}

/// <summary>The known facts about the end of a gap.</summary>
/// <param name="Index">The last entry.</param>
/// <param name="Checksum">Its header checksum; null if no local record has it.</param>
/// <param name="NextWrite">The number of the next record's write; null at the end of a closed log.</param>
/// <param name="Position">The byte at which the gap ends; null if it reaches the end of its file.</param>
internal readonly record struct GapEnd(LogIndex Index, uint? Checksum, ulong? NextWrite = null, long? Position = null);
