using Wiber.Node.Broker;
using Wiber.Node.Broker.Compaction;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Retention.Legacy;
using Wiber.Node.Jobs;
using Wiber.Node.Jobs.Retention;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// What a daemon does beside its loop: checkpoints of the broker, retention and compaction, and raising the cluster's version.
internal sealed partial class SimulatedNode
{
    private const int VersionLookUs = 100_000;

    private PendingTrims _trims = new();
    private LogHold _hold = new();
    private EntryAges _ages = new([]);
    private BrokerDelta? _delta;

    private void LookAtVersion()
    {
        if (_broker!.ClusterVersion == ClusterVersion.Newest)
        {
            return;
        }

        int version = _world.Load.VersionAt(_world.Events.NowUs);
        if (_core!.Role == Role.Leader && version > _broker.ClusterVersion)
        {
            Propose(new RaiseVersion(version, _broker.RestoredTo));
        }

        After(VersionLookUs, LookAtVersion);
    }

    private void Freeze()
    {
        _delta = _broker!.TryFreeze();
        if (_delta is not null)
        {
            After(DiskDelayUs(), Checkpoint);
        }
        else
        {
            After(_profile.CheckpointUs, Freeze);
        }
    }

    private void Checkpoint()
    {
        BrokerDelta delta = _delta!;
        try
        {
            _brokerStore.Write(CheckpointMutants.Change(_world.Mutant, delta, _world.Random));
        }
        catch (BrokerStoreFullException)
        {
            After(FullRetryUs, Checkpoint);
            return;
        }

        _broker!.Written();
        _delta = null;
        if (_world.Random.Next(3) == 0)
        {
            _brokerStore.Flush();
        }

        After(_profile.CheckpointUs, Freeze);
    }

    /// <summary>Writes what is left, at the end.</summary>
    private void FinishCheckpoint()
    {
        if (_delta is not null)
        {
            Checkpoint();
        }

        Freeze();
        if (_delta is not null)
        {
            Checkpoint();
        }
    }

    private void Compact()
    {
        NoteAges();
        ProposeTrims();
        RemoveTrimmed();
        if (_world.Random.Next(20) == 0)
        {
            _snapshots!.CloseUnused();
        }

        After(_profile.CompactionUs, Compact);
    }

    /// <summary>The clocks jump; what the node makes of that must hold against true time.</summary>
    private void NoteAges()
    {
        if (_broker!.FindEntry(_broker.AppliedIndex) is { } last && last.TimestampUs > Clock.NowUs)
        {
            _ages.Note(last.TimestampUs, _world.Events.NowUs);
            _world.Tally.Add("times ahead of the clock");
        }

        foreach (SeenTime seen in _ages.Seen)
        {
            _checker.Dated(Name, seen.TimestampUs, seen.SeenUs);
        }
    }

    private long FindExpired(long ageMs) => _ages.FindExpired(ageMs, Clock.NowUs, _world.Events.NowUs);

    private void ProposeTrims()
    {
        if (_core!.Role != Role.Leader)
        {
            return;
        }

        if (_broker!.PlanRetention(FindExpired) is { } retention)
        {
            _world.Tally.Add("retentions proposed");
            Propose(retention);
        }

        foreach (CompactPartitions compaction in _broker.PlanCompaction(FindExpired, _store!.Segments[^1].First.Previous))
        {
            _world.Tally.Add("compactions proposed");
            _world.Tally.Add("tombstone expiries proposed", compaction.Steps.Count(step => step.ExpireBefore > 0));
            Propose(compaction);
        }

        if (!_broker.HasArchive)
        {
            ProposeTrimLog();
        }
        else if (_broker.PlanLogRetention(_profile.Retention, FindExpired, _store!.Segments[^1].First.Previous) is { } limits)
        {
            _world.Tally.Add("log limits enforced");
            Propose(limits);
        }
    }

    private void ProposeTrimLog()
    {
        RetainedSegment[] segments = _segmentTimes!.Of(_store!.Segments, withTimes: _profile.Retention.AgeMsMax > 0);
        if (RetentionPolicy.FindTrim(segments, _profile.Retention, FindExpired, _broker!.FindDead()) is { } due
            && _broker!.PlanTrim(LogIndex.Min(due, _broker.AppliedIndex)) is { } trim)
        {
            _world.Trace.Line(Name, $"proposes to trim the log up to {trim.LastRemoved}");
            _world.Tally.Add("trims proposed");
            Propose(TrimMutants.Change(_world.Mutant, trim));
        }
    }

    private void Propose(BrokerCommand command)
    {
        var pending = new PendingProposal(Proposal.Of(EntryKind.Command, command.Encode()));
        After(_world.Random.Next(_world.Plan.ApplyDelayUsMax), () => Offer(new Proposed(pending)));
    }

    private void RemoveTrimmed()
    {
        _trims.Note(_broker!.Trim);
        if (!_trims.IsEmpty)
        {
            _trims.Flushed(_world.Mutant == Mutant.PrefixRemovedBeforeFlush ? _broker.AppliedIndex : _brokerStore.Flush());
        }

        IReadOnlyList<SegmentExtent> segments = _store!.Segments;
        LogIndex removable = LogIndex.Max(_trims.Removable, FindArchived());
        LogIndex upTo = _profile.WaitsForFollowers ? HoldBack(removable, segments) : removable;
        if (segments.Count > 1 && segments[0].Last <= upTo)
        {
            _storage!.RequestRemovePrefix(upTo);
        }
    }

    private LogIndex HoldBack(LogIndex removable, IReadOnlyList<SegmentExtent> segments)
    {
        bool waitsForInactive = _broker!.HasArchive && !_archiver!.IsReclaiming;
        var needs = new LogNeeds(segments, [.. _core!.Followers], false, _profile.Retention.BytesMax, waitsForInactive);
        return _hold.Limit(removable, needs, _world.Events.NowUs / 1000);
    }
}
