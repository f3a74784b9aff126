using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>Applies what one entry does to transactions. The design is in docs/internals/architecture.md.</summary>
internal sealed class TransactionApplier(AppliedState state, LogEntry entry)
{
    private readonly TransactionTable _table = state.Transactions;
    private ulong _digest;

    private TransactionChanges Changes => state.Changes.Transactions;

    public ApplyOutcome Apply(TransactionCommand command)
    {
        lock (_table.Gate)
        {
            TransactionalProducer? producer = _table.Find(command.Id);
            TransactionOutcome outcome = (command, producer) switch
            {
                (InitTransactions init, null) => Create(init),
                (_, null) => Reject(TransactionStatus.UnknownProducer),
                (InitTransactions init, _) => Init(producer, init),
                (AddToTransaction add, _) => Check(producer, add.Producer) ?? Add(producer, add),
                (StageOffsets stage, _) => Check(producer, stage.Producer) ?? Stage(producer, stage),
                (EndTransaction end, _) => FindRetry(producer, end) ?? Check(producer, end.Producer) ?? End(producer, end),
                _ => Abort(producer, (AbortTransaction)command),
            };
            ulong digest = RollingHash.Mix(_digest, unchecked((ulong)outcome.Producer.ProducerId));
            digest = RollingHash.Mix(digest, ((ulong)outcome.Status << 16) | unchecked((ushort)outcome.Producer.Epoch));
            return ApplyOutcome.OfTransaction(entry, outcome, digest);
        }
    }

    /// <summary>The reason to reject a transactional batch, or null.</summary>
    public ApplyStatus? CheckBatch(PartitionState partition, RecordNumbers sent, bool mayOpen) =>
        _table.Find(sent.ProducerId) is not { } producer ? ApplyStatus.UnknownProducer
        : producer.Current.Epoch != sent.Epoch ? ApplyStatus.FencedProducer
        : !mayOpen && !producer.Partitions.ContainsKey(KeyOf(partition)) ? ApplyStatus.NotInTransaction
        : partition.TopicName == PlannedDelivery.WaitingTopic ? ApplyStatus.NotInTransaction
        : producer.RangeCount >= TransactionLimits.RangesMax ? ApplyStatus.TransactionTooLarge
        : _table.Ranges.Count >= TransactionLimits.RangesOfAllMax ? ApplyStatus.TooManyAborted
        : null;

    /// <summary>Adds the offsets of a stored batch to its transaction.</summary>
    public void AddBatch(PartitionState partition, long producerId, OffsetRange range)
    {
        lock (_table.Gate)
        {
            TransactionalProducer producer = _table.Find(producerId)!;
            Begin(producer);
            OffsetRanges written = AddPartition(producer, KeyOf(partition));
            int before = written.Count;
            partition.AddUndecided(written, range);
            producer.RangeCount += written.Count - before;
            _table.Ranges.Count += written.Count - before;
            Note(producer);
        }
    }

    /// <summary>Removes the ids without an open transaction that were last used before a timestamp.</summary>
    public void RemoveIdle(long beforeUs)
    {
        lock (_table.Gate)
        {
            while (_table.OldestIdle is { } oldest && oldest.UsedUs < beforeUs)
            {
                Remove(oldest);
            }
        }
    }

    /// <summary>Removes a deleted topic from the open transactions, which can still commit their other messages.</summary>
    public void RemoveTopic(TopicState topic)
    {
        lock (_table.Gate)
        {
            foreach (TransactionalProducer producer in _table.Open)
            {
                foreach (TopicPartition partition in producer.Partitions.Keys.Where(each => each.Topic == topic.Number).ToArray())
                {
                    producer.Partitions.Remove(partition);
                    Changes.Note(producer);
                }
            }
        }

        foreach (PartitionState partition in topic.Partitions)
        {
            partition.RemoveTransactionRows(Changes);
        }
    }

    /// <summary>
    /// After a restore, aborts the transactions of the backup and removes its ids. Their producers may still be running, and
    /// would commit the backup's part of one transaction together with the end of a later one.
    /// </summary>
    public void RemoveRestored()
    {
        lock (_table.Gate)
        {
            foreach (TransactionalProducer producer in _table.Producers.OrderBy(each => each.Current.ProducerId).ToArray())
            {
                Decide(producer, isCommit: false);
                Remove(producer);
            }
        }
    }

    /// <summary>
    /// Aborts the transactions of an owner. Removing its ids also fences the requests in flight, which could open new ones.
    /// </summary>
    public void RemoveOwned(string owner)
    {
        lock (_table.Gate)
        {
            foreach (string id in state.Owners.List(owner, OwnedResource.TransactionalIds).Order(StringComparer.Ordinal))
            {
                TransactionalProducer? producer = _table.Find(id);
                Invariant.Require(producer is not null);
                Decide(producer, isCommit: false);
                Remove(producer);
            }
        }
    }

    private static TopicPartition KeyOf(PartitionState partition) => new(partition.Topic, partition.Partition);

    private static TransactionOutcome Reject(TransactionStatus status) => new(status, ProducerEpoch.None);

    private static TransactionOutcome? Check(TransactionalProducer producer, ProducerEpoch sent) =>
        sent == producer.Current ? null
        : sent.ProducerId == producer.Current.ProducerId ? Reject(TransactionStatus.Fenced)
        : Reject(TransactionStatus.UnknownProducer);

    private static OffsetRanges AddPartition(TransactionalProducer producer, TopicPartition partition) =>
        producer.Partitions.TryGetValue(partition, out OffsetRanges? written) ? written : producer.Partitions[partition] = new();

    /// <summary>The result of a repeated end, whose first attempt, or a timeout, has raised the epoch.</summary>
    private static TransactionOutcome? FindRetry(TransactionalProducer producer, EndTransaction command) =>
        command.RaisesEpoch && command.Producer != ProducerEpoch.None && command.Producer == producer.Previous
        && producer.Phase is TransactionPhase.Committed or TransactionPhase.Aborted
            ? Repeat(producer, command)
            : null;

    private static TransactionOutcome Repeat(TransactionalProducer producer, EndTransaction command) =>
        producer.Phase == (command.IsCommit ? TransactionPhase.Committed : TransactionPhase.Aborted)
            ? new TransactionOutcome(TransactionStatus.Done, producer.Current)
            : Reject(TransactionStatus.InvalidState);

    private TransactionOutcome Create(InitTransactions command)
    {
        if (!state.Has(ClusterFeature.ProducerExpiry))
        {
            RemoveIdle(entry.Header.TimestampUs - TransactionLimits.IdleUs);
        }

        if (_table.Producers.Count >= TransactionLimits.IdsMax)
        {
            return Reject(TransactionStatus.TooManyIds);
        }

        var producer = new TransactionalProducer(command.Id, CreateProducerId()) { TimeoutMs = command.TimeoutMs };
        _table.Add(producer);
        return Note(producer);
    }

    private TransactionOutcome Init(TransactionalProducer producer, InitTransactions command)
    {
        bool isHolder = command.Producer != ProducerEpoch.None;
        if (isHolder && command.Producer != producer.Current)
        {
            return command.Producer == producer.Previous
                ? new TransactionOutcome(TransactionStatus.Done, producer.Current)
                : Reject(TransactionStatus.Fenced);
        }

        Decide(producer, isCommit: false);
        _table.SetPhase(producer, TransactionPhase.Empty);
        RaiseEpoch(producer);
        producer.Previous = command.Producer;
        producer.TimeoutMs = command.TimeoutMs;
        return Note(producer);
    }

    private TransactionOutcome Add(TransactionalProducer producer, AddToTransaction command)
    {
        if (_table.Open.Sum(each => each.Partitions.Count) + command.Partitions.Count > TransactionLimits.PartitionsOfAllMax)
        {
            return Reject(TransactionStatus.TooLarge);
        }

        Begin(producer);
        foreach (TopicPartition partition in command.Partitions)
        {
            if (state.Topics.Find(partition.Topic)?.FindPartition(partition.Partition) is not null)
            {
                AddPartition(producer, partition);
            }
        }

        return Note(producer);
    }

    private TransactionOutcome Stage(TransactionalProducer producer, StageOffsets command)
    {
        if (!command.MayOpen && producer.Phase != TransactionPhase.Open)
        {
            return Reject(TransactionStatus.InvalidState);
        }

        if (state.Groups.FindStagingProblem(command.Commit) is { } problem)
        {
            return Reject(TransactionStatus.GroupRejected) with { GroupProblem = problem };
        }

        if (_table.Open.Sum(each => each.StagedBytes) >= TransactionLimits.StagedBytesOfAllMax || !producer.TryStage(command.Commit))
        {
            return Reject(TransactionStatus.TooLarge);
        }

        Begin(producer);
        return Note(producer);
    }

    private TransactionOutcome End(TransactionalProducer producer, EndTransaction command)
    {
        // In the second protocol, a producer may abort without knowing whether any of its requests opened the transaction.
        if (producer.Phase != TransactionPhase.Open && !(command.RaisesEpoch && !command.IsCommit))
        {
            return command.RaisesEpoch ? Reject(TransactionStatus.InvalidState) : Repeat(producer, command);
        }

        Decide(producer, command.IsCommit);
        if (command.RaisesEpoch)
        {
            RaiseEpoch(producer);
        }

        return Note(producer);
    }

    private TransactionOutcome Abort(TransactionalProducer producer, AbortTransaction command)
    {
        if (producer.Phase != TransactionPhase.Open || producer.BeganAt != command.BeganAt)
        {
            return Reject(TransactionStatus.InvalidState);
        }

        Decide(producer, isCommit: false);
        RaiseEpoch(producer);
        return Note(producer);
    }

    private void Begin(TransactionalProducer producer)
    {
        if (producer.Phase != TransactionPhase.Open)
        {
            _table.SetPhase(producer, TransactionPhase.Open);
            (producer.BeganAt, producer.BeganUs) = (entry.Index, entry.Header.TimestampUs);
        }
    }

    private void Decide(TransactionalProducer producer, bool isCommit)
    {
        foreach (CommitClassicOffsets commit in isCommit ? producer.Staged : [])
        {
            _digest = RollingHash.Mix(
                _digest, state.Groups.CommitStaged(commit, entry.Index, state.Changes.Groups, entry.Header.TimestampUs));
            if (state.Owners.Find(OwnedResource.TransactionalIds, producer.Id)?.Owner is { } owner && state.Groups.HasGroup(commit.Group))
            {
                state.Owners.Claim(new ClaimResource(owner, OwnedResource.Groups, commit.Group, ClaimKind.Provisional));
            }
        }

        foreach ((TopicPartition key, OffsetRanges written) in producer.Partitions.Where(each => each.Value.Count > 0))
        {
            PartitionState partition = _table.FindPartition(key);
            partition.Decide(written, isCommit, entry.Index, state);
            _table.Decided.Add(partition);
            _digest = RollingHash.Mix(_digest, (ulong)partition.StableOffset);
        }

        _table.Ranges.Count -= producer.RangeCount;
        producer.Clear();
        _table.SetPhase(producer, isCommit ? TransactionPhase.Committed : TransactionPhase.Aborted);
    }

    private void RaiseEpoch(TransactionalProducer producer)
    {
        producer.Previous = producer.Current;
        if (producer.Current.Epoch < short.MaxValue - 1)
        {
            producer.Current = producer.Current with { Epoch = (short)(producer.Current.Epoch + 1) };
            return;
        }

        _table.Remove(producer);
        Changes.Remove(producer);
        producer.Current = CreateProducerId();
        _table.Add(producer);
    }

    private ProducerEpoch CreateProducerId() => new((long)ProducerIdBlock.Of(entry).First, 0);

    private void Remove(TransactionalProducer producer)
    {
        _table.Remove(producer);
        Changes.Remove(producer);
        state.Owners.Forget(OwnedResource.TransactionalIds, producer.Id);
    }

    private TransactionOutcome Note(TransactionalProducer producer)
    {
        _table.NoteUse(producer, entry.Header.TimestampUs);
        Changes.Note(producer);
        return new TransactionOutcome(TransactionStatus.Done, producer.Current);
    }
}
