using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.Storage;
using static Wiber.UnitTests.Storage.StoreFixture;

namespace Wiber.UnitTests.Storage;

public sealed class TermsFileTests
{
    private readonly SimulatedDisk _disk = new();
    private readonly LogBuilder _log = new();

    [Fact]
    public void The_terms_of_deleted_entries_survive_a_power_loss_but_not_corruption()
    {
        using (LogStore store = LogStore.Open(_disk, Options))
        {
            store.Persist([InTerm(3, [.. _log.AppendMany(3, SegmentBytes), _log.Append(SegmentBytes, term: 2)])]);
            _log.TruncateFrom(3);
            store.Persist([Truncate(3, _log.AppendMany(4, SegmentBytes, term: 3))]);
            store.RemovePrefix(new LogIndex(5));
        }

        Assert.Equal([Range(1, 1, 2), Range(3, 3, 5)], Recover());
        Assert.Empty(new TermsFile(_disk, Options.NewDisk + 1, LogLink.Start, []).History.Ranges);

        byte[] content = _disk.ReadAll(StorageLayout.Terms);
        content[^1] ^= 1;
        SmallFile.Create(_disk, StorageLayout.Terms, content);
        Assert.Equal([Range(3, 5, 5)], Recover());
    }

    [Fact]
    public void A_node_that_installs_a_snapshot_stores_the_leaders_terms()
    {
        _log.AppendMany(2, 8);
        _log.AppendMany(2, 8, term: 2);
        TermRange[] ranges = [Range(1, 1, 2), Range(2, 3, 4)];
        using (LogStore store = LogStore.Open(_disk, Options))
        {
            store.Persist([InTerm(2) with { Reset = ResetTo(_log, 4) with { Terms = TermHistory.Empty.With(ranges) } }]);
        }

        Assert.Equal(ranges, Recover());
    }

    private static TermRange Range(ulong term, ulong first, ulong last) => new(new Term(term), new LogIndex(first), new LogIndex(last));

    private IReadOnlyList<TermRange> Recover()
    {
        _disk.RestartMachine(Survival.Nothing);
        using LogStore store = LogStore.Open(_disk, Options);
        return store.Recovered.State.RemovedTerms.Ranges;
    }
}
