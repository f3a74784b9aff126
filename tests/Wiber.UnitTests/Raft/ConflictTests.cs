using Wiber.Node.Raft;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Raft;

/// <summary>A follower has committed entries 1 to 5 in term 1. After an undetected revert, a leader has continued from entry 2.</summary>
public sealed class ConflictTests
{
    private static readonly NodeId Leader = new("n2", 71);
    private static readonly Term Second = new(2);

    private readonly LogBuilder _theirs;
    private readonly RaftCore _core;

    public ConflictTests()
    {
        var own = new LogBuilder();
        own.AppendMembership(1, "n1", "n2", "n3");
        own.AppendMany(4, 10);
        _theirs = new LogBuilder(own.Entries.Take(2));
        _theirs.AppendMany(8, 10, term: 2);
        _core = Start(own);
    }

    [Fact]
    public void A_matching_prefix_does_not_acknowledge_the_committed_entries_after_it()
    {
        _core.Step(Leader, Append(after: 2));

        Assert.Equal(new LogIndex(2), Assert.IsType<AppendEntriesReply>(Assert.Single(_core.TakeReady().Messages).Message).Index);
    }

    [Fact]
    public void A_heartbeat_reveals_the_conflict() => AssertFreezes(Append(after: 4));

    [Fact]
    public void An_entry_reveals_the_conflict() => AssertFreezes(Append(after: 2) with { Entries = [_theirs[3]] });

    [Fact]
    public void A_snapshot_reveals_the_conflict_after_the_leader_has_deleted_the_entries()
    {
        LogReset start = StoreFixture.ResetTo(_theirs, 9) with { Terms = TermHistory.Empty.With(_theirs.Terms, new LogIndex(9)) };

        AssertFreezes(new InstallSnapshot(Second, StoreFixture.Chunk(2, 10, 0, 10), start));
        Assert.Equal(new LogIndex(2), _core.Conflict!.Agreed);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_received_snapshot_is_installed_only_on_the_log_of_its_own_history(ulong stateTerm, bool conflicts)
    {
        var state = new LogIndex(8);
        var chunk = new SnapshotChunk(1, state, new Term(stateTerm), TotalBytes: 1, Offset: 0, new byte[1]);
        RaftCore core = Start(new LogBuilder(_theirs.Entries.Take(1)));
        core.Step(Leader, new InstallSnapshot(Second, chunk, StoreFixture.ResetTo(_theirs, 2)));
        core.Persisted(core.TakeReady().PersistSequence);
        Assert.Equal(state, core.AwaitedStateIndex);

        core.Step(Leader, Append(after: 2) with { Entries = [.. _theirs.Entries.Skip(2)] });
        core.TakeReady();

        Assert.Equal((conflicts, conflicts ? LogIndex.Zero : state), (core.Conflict is not null, core.AwaitedStateIndex));
    }

    [Fact]
    public void A_second_leader_ends_the_term()
    {
        _core.Step(Leader, Append(after: 2));
        _core.Step(new NodeId("n3", 72), Append(after: 2));

        Assert.Equal((Second.Next, null), (_core.CurrentTerm, _core.Leader));
    }

    private static RaftCore Start(LogBuilder own)
    {
        var core = new RaftCore(
            new RaftCoreOptions
            {
                Group = LogBuilder.DefaultGroup,
                Self = new NodeId("n1", 70),
                ElectionTimeoutTicksMin = 10,
                ElectionTimeoutTicksMax = 10,
                HeartbeatTicks = 3,
                Random = new Random(1),
            },
            new PersistentState
            {
                HardState = new HardState(Second, null),
                Last = own.LinkTo(own.Last.Value),
                Terms = own.Terms,
                Memberships = LogBuilder.MembershipsOf(own.Entries, LogIndex.Zero),
            });
        core.Restore(own.Last);
        return core;
    }

    private AppendEntries Append(ulong after) => new(Second, new LogIndex(after), _theirs[after].Term, [], _theirs.Last, 0);

    private void AssertFreezes(RaftMessage message)
    {
        _core.Step(Leader, message);
        _core.Step(Leader, new RequestVote(Second.Next, _theirs.Last, Second, IsPreVote: false, IsLeaderTransfer: true));
        Ready ready = _core.TakeReady();

        Assert.Equal(Leader, _core.Conflict?.Leader);
        Assert.Empty(ready.Messages);
        Assert.Equal(0ul, ready.PersistSequence);
    }
}
