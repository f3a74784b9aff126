using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// What the daemon's threads and sockets do for the replica.
internal sealed partial class SimulatedNode : IReplicaHost
{
    private const int FullRetryUs = 300_000;

    private readonly Queue<ApplierJob> _applyJobs = new();
    private IReadOnlyList<LogEntry> _lastAppended = [];
    private bool _isApplying;

    public int HandoverOffers { get; private set; }

    bool IReplicaHost.IsDiskFull => IsWaitingForSpace || _brokerStore.IsFull;

    void IReplicaHost.RequestRemovePrefix(LogIndex lastRemoved) => _storage!.RequestRemovePrefix(lastRemoved);

    void IReplicaHost.OnHandover(NodeId target, string reason)
    {
        HandoverOffers++;
        _world.Tally.Add($"handovers: {reason}");
        _world.Trace.Line(Name, $"offers leadership to {target}: {reason}");
    }

    void IReplicaOutput.Persist(PersistBatch batch)
    {
        _world.Trace.Line(
            Name,
            $"writes {batch.Sequence}: {batch.HardState} {batch.Chunks.Count} chunks, "
                + $"reset {batch.Reset?.Link.Index}, from {batch.TruncateFrom}, {batch.Entries.Count} entries");
        _checker.Written(Id, Core, batch);
        _lastAppended = batch.Entries;
        _storage!.Persist(batch);
    }

    void IReplicaOutput.Send(NodeId to, RaftMessage message)
    {
        if (_world.ProbesHaveEntries && message is AppendEntries { Entries: [] } probe && _lastAppended is [var first, ..]
            && probe.PreviousTerm < probe.Term && (first.Index, first.Term) == (probe.PreviousIndex.Next, probe.Term))
        {
            message = probe with { Entries = [first] };
        }

        _world.Trace.Line(Name, $"-> {to} {message}");
        _checker.Sent(Id, Core, Record, to, message);
        _network.Send(Id, to, message);
    }

    void IReplicaOutput.Reconnect(NodeId peer) => _network.DiscardBacklog(Id, peer);

    void IReplicaOutput.Load(LoadRequest request)
    {
        _world.Tally.Add("loads from disk");
        After(DiskDelayUs(), () =>
        {
            IReadOnlyList<LogEntry>? entries = Log.TryLoad(request);
            After(entries is null ? LogStore.ReloadMs * 1_000 : 0, () => Offer(new ReplicaEvent.Loaded(request.Peer, entries ?? [])));
        });
    }

    void IReplicaOutput.LoadSnapshot(SnapshotLoad request) => After(DiskDelayUs(), () => LoadSnapshot(request));

    void IReplicaOutput.Install(InstallJob job) => Enqueue(job);

    void IReplicaOutput.MembersChanged(Membership membership)
    {
        Members = membership;
        _world.Trace.Line(Name, $"members: {membership}");
        _world.Trace.Mix((ulong)membership.Members.Count);
    }

    void IReplicaOutput.Apply(ApplyJob job)
    {
        Log.RaiseFloor(job.To);
        Enqueue(job);
    }

    private void LoadSnapshot(SnapshotLoad request)
    {
        SnapshotPiece? piece = null;
        try
        {
            piece = _world.Chance(20)
                ? null
                : _data!.Snapshots.Read(request.SnapshotId, request.Offset, request.BytesMax, request.StateIndexMin);
        }
        catch (BrokerStoreException exception)
        {
            _world.Trace.Line(Name, $"no snapshot for {request.Peer} now: {exception.Message}");
        }

        _world.Tally.Add("pieces of snapshots read", piece is null ? 0 : 1);
        Offer(new ReplicaEvent.SnapshotLoaded(request.Peer, piece));
    }

    private void Enqueue(ApplierJob job)
    {
        _applyJobs.Enqueue(job);
        if (!_isApplying)
        {
            _isApplying = true;
            After(_world.Random.Next(_world.Plan.ApplyDelayUsMax), RunNextJob);
        }
    }

    private void RunNextJob()
    {
        // In a daemon the applying thread waits for a checkpoint that is under way before it takes over a snapshot.
        if (_applyJobs.Peek() is InstallJob && _delta is not null)
        {
            After(DiskDelayUs(), RunNextJob);
            return;
        }

        try
        {
            Run(_applyJobs.Peek());
        }
        catch (BrokerStoreFullException)
        {
            _world.Tally.Add("snapshots without room");
            After(FullRetryUs, RunNextJob);
            return;
        }

        _applyJobs.Dequeue();
        _isApplying = _applyJobs.Count > 0;
        if (_isApplying)
        {
            After(_world.Random.Next(_world.Plan.ApplyDelayUsMax), RunNextJob);
        }
    }

    private void Run(ApplierJob job)
    {
        if (job is ApplyJob apply)
        {
            Apply(apply);
            return;
        }

        _applier!.Run(job);
        _checker.Restored(Id, Broker);
        CheckDigest();
        TryReadEverything();
    }

    /// <summary>One by one, so that every state there is on the way can be compared.</summary>
    private void Apply(ApplyJob job)
    {
        int position = 0;
        for (LogIndex index = job.From; index <= job.To; index = index.Next)
        {
            // It may be gone by now, if a snapshot comes next.
            LogEntry? entry = job.Entries?[position] ?? Log.Read(index, index, ReadBytesMax).FirstOrDefault();
            PendingProposal[] waiting = [.. job.Waiting.Where(pending => pending.Index == index)];
            _applier!.Run(new ApplyJob(index, index, entry is null ? null : [entry], waiting));
            if (Broker.AppliedIndex == index && entry is not null)
            {
                _checker.FollowTime(Id, entry);
            }

            if (Broker.AppliedIndex == index && entry is not null && _altered is null)
            {
                _checker.Applied(Id, entry, Broker);
                CheckDigest();
                if (_world.Mutant == Mutant.AppliedTwice)
                {
                    Broker.Apply(entry);
                }
            }

            position++;
        }
    }

    private void Install(InstallJob job)
    {
        using (Stream? snapshot = Log.OpenReceivedSnapshot(job.SnapshotId))
        {
            Check.That(snapshot is not null, $"{Name}: the snapshot that is to be installed is gone");
            bool isInstalled = Broker.Install(snapshot!);
            _world.Tally.Add("snapshots taken over", isInstalled ? 1 : 0);
            _world.Trace.Line(Name, $"took over a snapshot: state at {Broker.AppliedIndex}");
        }

        _storage!.DropSnapshot(job.SnapshotId);
    }
}
