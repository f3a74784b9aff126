using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// Schedules the background jobs of the real assembly, and narrows or breaks its options.
internal sealed partial class SimulatedNode : IJobScheduler
{
    /// <summary>Low enough that runs reach it.</summary>
    private const int HeldKeysMax = 200;

    private readonly List<JobLane> _lanes = [];

    public long NowMs => _world.Events.NowUs / 1000;

    CancellationToken IJobScheduler.Stopping => CancellationToken.None;

    public void Add(IReadOnlyList<IBackgroundTask> jobs, JobSignal? signal = null)
    {
        if (jobs.Where(job => !IsOmitted(job)).ToArray() is not [var first, ..] scheduled)
        {
            return;
        }

        (first as TransactionWatch)?.HeldKeysMax = HeldKeysMax;
        var lane = new JobLane(NullLogger.Instance, scheduled);
        var timer = new SimulatedLane(_world, this, lane, first is ExpiryClock ? _profile.CompactionUs : null);
        _lanes.Add(lane);
        lane.Succeeded += AfterRound;
        signal?.Signaled += timer.Wake;
        timer.Wake();
    }

    public void AddBlocking(IBackgroundTask job, JobSignal? signal = null)
    {
        if (job is ArchiveJob && !IsOmitted(job))
        {
            After(_profile.ArchiveUs, Archive);
            return;
        }

        (job is RecoveryJob ? signal : null)?.Signaled += () =>
        {
            Check.That(_isDamaged, $"{Name} suspects an intact log");
            _world.Tally.Add("corrupt segments found while serving");
        };
        Add([job], signal);
    }

    private bool IsOmitted(IBackgroundTask job) => job.Name == _world.OmittedJob
        || (job, _world.Mutant) is (GroupSessionWatch, Mutant.SilenceUnnoticed) or (TransactionWatch, Mutant.TransactionTimeoutIgnored)
        || (job is ClockSynchronizer && !_world.Load.SynchronizesClocks);

    private void AfterRound(IBackgroundTask job)
    {
        if (_world.Mutant == Mutant.LogIgnoresReserve)
        {
            _space.MayFallBehind = false;
        }

        foreach (SeenTime seen in job is EntryAgeWatch ages ? ages.Seen : [])
        {
            _checker.Dated(Name, seen.TimestampUs, seen.SeenUs + _world.Events.NowUs - Runtime.Clocks.Expiry.Read().RunningUs);
        }
    }

    private object Decorate(object options, int life) => options switch
    {
        PersistentState state => StorageMutants.Change(_world.Mutant, state, () => ReadAll(Log)),
        RaftCoreOptions raft => _profile.Narrow(raft) with
        {
            HasMessagesThrough = _world.Mutant == Mutant.SnapshotBeforeFetch ? _ => true : raft.HasMessagesThrough,
            VoteLimit = _world.Mutant == Mutant.VotesBeforeAskingPeers ? () => Runtime.Health.Votes.GetLimit(true) : raft.VoteLimit,
        },
        ReplicaOptions replica => _profile.Narrow(replica) with
        {
            HandoverTicks = _world.Mutant == Mutant.LeaderIgnoresItsDisk ? 1_000_000 : replica.HandoverTicks,
            IsDiskFull = _world.Mutant == Mutant.LeaderIgnoresOtherDisks ? () => _world.Events.NowUs < _hungUntilUs : replica.IsDiskFull,
            IsDiverged = _world.Mutant == Mutant.DivergedLeaderStays ? () => false : replica.IsDiverged,
        },
        ArchiverParts archiver => archiver with { Pace = () => Interleave(life), Options = _profile.Archive },
        RetentionParts retention => _profile.Narrow(retention, () => _brokerStore.IsFull) with
        {
            Archived = () => _world.Mutant == Mutant.SegmentsRemovedBeforeArchived && Broker.HasArchive ? _brokerStore.Flush() : retention.Archived(),
            IsTopicConfirmed = _world.Mutant == Mutant.RetentionNotConfirmed ? _ => true : retention.IsTopicConfirmed,
        },
        _ => options,
    };
}
