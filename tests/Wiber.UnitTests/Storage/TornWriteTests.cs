using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;
using Wiber.Simulation.Storage;
using static Wiber.UnitTests.Storage.StoreFixture;

namespace Wiber.UnitTests.Storage;

/// <summary>A member's last write spans six sectors, and a power cut has discarded the update of the commit mark.</summary>
public sealed class TornWriteTests
{
    private const int Sector = Survival.SectorBytes;

    private static readonly LogStoreOptions Own = OneSegment with { NewDisk = 70, RepairsFromPeers = true };
    private static readonly string Path = StorageLayout.SegmentPath(new LogIndex(1));

    private readonly SimulatedDisk _disk = new();
    private readonly byte[] _newMark;
    private readonly int _start;
    private readonly int _end;

    public TornWriteTests()
    {
        var entries = new LogBuilder();
        using LogStore log = LogStore.Open(_disk, Own);
        log.Persist([InTerm(1, entries.AppendMembership(1, "n1", "n2", "n3"))]);
        _start = (int)log.Segments[0].Bytes;
        byte[] oldMark = _disk.ReadAll(StorageLayout.CommitMark);
        List<LogEntry> write = entries.AppendMany(3, 401);
        Proposal zeros = Proposal.Of(EntryKind.Command, [7, .. new byte[1_200]]);
        write.Add(LogEntry.Seal(zeros, entries.Last.Next, new Term(1), Own.Group, write[^1].Header.Checksum));
        log.Persist([Batch(write)]);
        (_end, _newMark) = ((int)log.Segments[0].Bytes, _disk.ReadAll(StorageLayout.CommitMark));
        _disk.WriteAll(StorageLayout.CommitMark, oldMark);
    }

    [Fact]
    public void Any_unwritten_sectors_leave_a_certain_end_even_after_another_restart()
    {
        for (int sectors = 1; sectors < 1 << 6; sectors++)
        {
            SimulatedDisk disk = Tear(sectors);
            Assert.False(IsInDoubt(disk, Own), $"sectors {sectors:b}");
            Assert.False(IsInDoubt(disk, Own), $"sectors {sectors:b}, second start");
        }
    }

    [Fact]
    public void A_flipped_bit_is_not_a_tear_even_in_a_payload_of_zeros()
    {
        for (int position = _start; position < _end; position += 3)
        {
            SimulatedDisk disk = _disk.Copy();
            disk.Flip(Path, position, (byte)(1 << (position % 8)));
            Assert.True(IsInDoubt(disk, Own), $"byte {position}");
        }
    }

    [Fact]
    public void A_truncated_segment_is_not_a_tear()
    {
        _disk.WriteAll(Path, _disk.ReadAll(Path)[..(_end - 100)]);

        Assert.True(IsInDoubt(_disk, Own));
    }

    [Fact]
    public void A_blank_sector_is_corruption_if_the_mark_or_the_state_records_the_sync()
    {
        Assert.True(IsInDoubt(Tear(0b10), Own with { ReadApplied = () => new LogIndex(2) }));

        _disk.WriteAll(StorageLayout.CommitMark, _newMark);
        Assert.True(IsInDoubt(Tear(0b10), Own));
    }

    private static bool IsInDoubt(SimulatedDisk disk, LogStoreOptions options)
    {
        try
        {
            LogStore.Open(disk, options).Dispose();
            return UncertainEnd.IsRecorded(disk);
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            return true;
        }
    }

    private SimulatedDisk Tear(int sectors)
    {
        SimulatedDisk disk = _disk.Copy();
        disk.WriteAll(Path, [.. disk.ReadAll(Path).Select((value, i) => i >= _start && ((sectors >> (i / Sector)) & 1) == 1 ? (byte)0 : value)]);
        return disk;
    }
}
