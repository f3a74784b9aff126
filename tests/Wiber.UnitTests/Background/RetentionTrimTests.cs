using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.UnitTests.Broker.Jobs;

namespace Wiber.UnitTests.Background;

/// <summary>One round of retention, for a plan that passes more job rows than one entry may.</summary>
public sealed class RetentionTrimTests : IDisposable
{
    private const int Jobs = 40;

    private readonly JobBench _bench = new(rowsPerEntry: 2);

    public RetentionTrimTests()
    {
        _bench.Start("first");
        for (int i = 1; i < Jobs; i++)
        {
            _bench.Start($"{i}", delayMs: 60_000);
        }
    }

    private long FirstOffset => _bench.Topic.Partitions[0].FirstOffset;

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void A_shortened_trim_continues_in_the_same_round()
    {
        Assert.True(RunRound() > 1);
        Assert.Equal(Jobs, FirstOffset);
    }

    [Fact]
    public void A_trim_that_does_not_advance_is_proposed_once() => Assert.Equal(1, RunRound(advances: false));

    [Fact]
    public void An_unconfirmed_topic_is_not_trimmed() => Assert.Equal(0, RunRound(isConfirmed: false));

    /// <summary>Returns the number of proposed entries.</summary>
    private int RunRound(bool advances = true, bool isConfirmed = true)
    {
        var parts = new RetentionParts(_bench.Node.Broker, Log: null!, Snapshots: null!, Backups: null!, Ages: null!, NullLogger.Instance)
        {
            Status = () => new ReplicaStatus(Role.Leader, default, null, default, default, default, 0, [], Membership.Unknown, default, false),
            IsTopicConfirmed = _ => isConfirmed,
            Limits = null!,
            Archived = null!,
            IsReclaiming = null!,
            IsAtReserve = null!,
            MayHoldLog = null!,
            IsDiskFull = null!,
            RequestRemovePrefix = null!,
        };
        int entries = 0;
        foreach (ProposalBatch batch in parts.Trim(() => new TrimPartitions([new(_bench.Topic.Number, 0, Jobs)])))
        {
            entries++;
            batch.Submit(Commit, () => { });
        }

        return entries;

        bool Commit(IReadOnlyList<PendingProposal> group)
        {
            if (advances)
            {
                _bench.Node.Apply(_bench.Node.Log.Append(group[0].Proposal));
            }

            group[0].End(new ProposalResult(ProposalStatus.Applied));
            return true;
        }
    }
}
