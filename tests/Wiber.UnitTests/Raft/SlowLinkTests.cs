using Wiber.Fixtures.Raft.Harness;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Raft;

/// <summary>
/// Goal: an entry may take many election timeouts to arrive. Method: the leader's AppendEntries are held back, while the followers
/// get reports of arriving bytes, overtaking heartbeats, or both.
/// </summary>
public sealed class SlowLinkTests
{
    private const int TransitTicks = 20 * RaftGroup.ElectionTimeoutTicksMax;

    private readonly List<Envelope> _backlog = [];
    private readonly List<NodeId> _reconnects = [];

    [Fact]
    public void Arriving_bytes_keep_the_leader_until_the_entry_commits()
    {
        RaftGroup group = StartTransit();

        Run(group, TransitTicks - 1, isArriving: true, hasControl: false);

        Assert.All(group.Members, member => Assert.Equal(RaftGroup.Id(1), member.Core.Leader));
        Assert.Equal(group[1].Last - 1, group[1].Commit);
        _backlog.ForEach(envelope => group.Deliver(envelope));
        group.Settle();
        Assert.Equal((1ul, group[1].Last), (group[1].Term, group[1].Commit));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void A_read_is_confirmed_by_an_overtaking_heartbeat_but_not_by_contact(bool hasControl, int reads)
    {
        RaftGroup group = StartTransit();
        group[1].Do(core => core.RequestRead(1));

        Run(group, 3 * RaftGroup.ElectionTimeoutTicksMax, isArriving: true, hasControl);

        Assert.Equal(reads, group[1].Reads.Count);
        Assert.All(group[1].Reads, read => Assert.Equal(group[1].Core.CommitIndex, read.Index));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_follower_repeats_an_unconfirmed_read_only_while_bytes_arrive(bool isArriving)
    {
        RaftGroup group = StartTransit();
        group[2].Do(core => core.RequestRead(1));
        group.Network.TakeAll<ReadIndex>(2, 1);

        Run(group, 2 * RaftGroup.ElectionTimeoutTicksMax, isArriving, hasControl: true);

        Assert.Equal(new ConfirmedRead(1, isArriving ? group[1].Core.CommitIndex : null), Assert.Single(group[2].Reads));
    }

    [Theory]
    [InlineData(true, TransitTicks)]
    [InlineData(false, 3 * RaftGroup.ElectionTimeoutTicksMax)]
    public void A_leader_that_commits_nothing_steps_down_and_discards_its_backlog(bool isArriving, int ticks)
    {
        RaftGroup group = StartTransit();

        Run(group, ticks - RaftGroup.ElectionTimeoutTicksMin, isArriving, hasControl: true);
        Assert.Equal(Role.Leader, group[1].Role);
        Run(group, 3 * RaftGroup.ElectionTimeoutTicksMax, isArriving, hasControl: true);

        Assert.NotEqual(Role.Leader, group[1].Role);
        Assert.Equal([RaftGroup.Id(2), RaftGroup.Id(3)], _reconnects);
    }

    [Fact]
    public void A_snapshot_chunk_is_sent_only_after_the_follower_has_advanced()
    {
        const int Chunk = 100_000;
        var transfer = new SnapshotTransfer();
        int probe = SendNext();
        transfer.Received(0);
        transfer.Tick(patienceTicks: 1);
        Assert.InRange(SendNext(), 1, Chunk / 100);

        transfer.Received(probe);
        Assert.Equal(Chunk, SendNext());
        transfer.Tick(patienceTicks: 1);
        Assert.Equal(probe, SendNext());

        // The follower replies to the chunk and then to the probe.
        transfer.Received(probe + Chunk);
        Assert.Equal(Chunk, SendNext());
        transfer.Received(probe + Chunk);
        Assert.True(transfer.IsBusy);

        int SendNext()
        {
            Assert.False(transfer.IsBusy);
            int bytes = transfer.Load(Chunk);
            transfer.Send(new SnapshotPiece(1, LogIndex.Zero, 10 * Chunk, transfer.Offset, new byte[bytes]));
            return bytes;
        }
    }

    private RaftGroup StartTransit()
    {
        RaftGroup group = RaftGroup.Of(3, options => options with { TransitTicksMax = TransitTicks }).Elect(1);
        group[1].RoundEnded += (_, ready) => _reconnects.AddRange(ready.Reconnects);

        // An idle period after a commit must not count against the entry.
        group.Tick().Propose(1);
        group.Settle().Tick(TransitTicks);
        group[1].Do(core => core.Propose(TestLog.Body(100_000), out _));
        group[1].Tick();
        return group;
    }

    /// <summary>Ends early if the leader steps down.</summary>
    private void Run(RaftGroup group, int ticks, bool isArriving, bool hasControl)
    {
        for (int tick = 0; tick < ticks && group[1].Role == Role.Leader; tick++)
        {
            foreach (RaftMember follower in group.Members.Skip(1).Where(_ => isArriving))
            {
                follower.Step(RaftGroup.Id(1), new Arriving(new Term(1)));
            }

            while (group.Network.InFlight.Count > 0)
            {
                Envelope next = group.Network.TakeAt(0);
                if (next.Message is AppendEntries)
                {
                    _backlog.Add(next);
                }
                else if (next.Message is not RequestVote && (hasControl || next.Message is not Heartbeat))
                {
                    group.Deliver(next);
                }
            }

            foreach (RaftMember member in group.Members)
            {
                member.Tick();
            }
        }
    }
}
