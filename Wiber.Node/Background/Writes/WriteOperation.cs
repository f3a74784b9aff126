using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Writes;

/// <summary>
/// The one way in which messages enter the log: check, append, clean up, report. It has no task or clock, so it also runs in the
/// simulator. <see cref="Run"/> shows the sequence; the API runs the same steps, and admits the parts before it appends them.
/// </summary>
internal sealed class WriteOperation
{
    private readonly WriteContext _context;
    private readonly WritePolicy _policy;
    private readonly bool _hasDelays;
    private WritePart[] _parts;
    private WriteResult? _result;
    private bool _isCleanUpComplete = true;

    /// <summary>A write of batches whose partitions are decided.</summary>
    public WriteOperation(WriteContext context, WritePolicy policy, params WritePart[] parts) =>
        (_context, _policy, _parts) = (context, policy, parts);

    /// <summary>A write of a decoded request. It takes over the buffers of <paramref name="batch"/>.</summary>
    public WriteOperation(WriteContext context, WritePolicy policy, TopicMetadata topic, RoutedBatch batch)
        : this(context, policy, batch.Seal(topic)) => (Routed, _hasDelays) = (batch, batch.HasDelayed);

    /// <summary>The acknowledgement level that the sender asks for, or null for that of the topics.</summary>
    public ProposalAcks? RequestedAcks { get; init; } = ProposalAcks.Quorum;

    /// <summary>The offset that the key of the only message must have, or null.</summary>
    public long? ExpectedOffset { get; init; }

    /// <summary>The queue whose jobs the messages are, or null.</summary>
    public string? Queue { get; init; }

    /// <summary>An attempt at the same request. Only its parts that were rejected for the id of another parent's child are repeated.</summary>
    public AppendResult? Earlier { get; init; }

    /// <summary>The position of each message of a decoded request. <see cref="Check"/> can change it.</summary>
    public RoutedBatch? Routed { get; private set; }

    /// <summary>The entries to append.</summary>
    public WritePart[] Parts => Earlier is null ? _parts : Array.ConvertAll(ListRetried(), part => _parts[part]);

    /// <summary>The acknowledgement level, after <see cref="Check"/>.</summary>
    public ProposalAcks Acks { get; private set; }

    public WriteRejection? Rejection { get; private set; }

    /// <summary>The result of <see cref="Run"/>, unless there is a <see cref="Rejection"/>.</summary>
    public WriteResult? Result { get; private set; }

    /// <summary>Whether the checks need the state of all earlier terms.</summary>
    public bool MustWaitForTerm => _policy.ReadsState && _context.IsApplyingEarlierTerms;

    public bool HasDelayedPart => Array.Exists(_parts, static part => part.IsDelayed);

    /// <summary>Whether <see cref="PlanCleanUp"/> reads the log, which the applying thread must not do.</summary>
    public bool NeedsCleanUp => HasDelayedPart || (CleansUpKeys && Array.Exists(_parts, static part => part.Topic.Config.FollowsKeys));

    /// <summary>Whether <see cref="Check"/> or the clean-up may have to read old messages.</summary>
    public bool MayReadLog => NeedsCleanUp || Array.Exists(_parts, part => _context.DelayedIds.MayConflict(part));

    private bool CleansUpKeys => _policy.FollowsKeys && !_policy.IsTransactional;

    /// <summary>Runs a write that needs no admission. Each yielded batch is a step, whose results the next step reads.</summary>
    /// <param name="isAtomic">Whether the leader appends all parts or none.</param>
    public IEnumerable<ProposalBatch> Run(bool isAtomic = true)
    {
        if (Check() is not null)
        {
            yield break;
        }

        if (_policy.CleansUpFirst && ListOutdated() is [_, ..] outdated)
        {
            var deletion = ProposalBatch.Of(outdated);
            yield return deletion;
            if (!deletion.IsApplied)
            {
                Rejection = WriteRejection.NotReady("the older values of a key were not deleted");
                yield break;
            }
        }

        using IDisposable? deferral = DeferDelivery();
        var append = new ProposalBatch(Array.ConvertAll(Parts, part => part.Batch.Proposal)) { IsAtomic = isAtomic };
        yield return append;

        var cleanUp = ProposalBatch.Of(PlanCleanUp(AppendResult.Of([.. append.Results])));
        if (cleanUp.Proposals.Length > 0)
        {
            yield return cleanUp;
        }

        Result = Report(cleanUp.IsApplied);
    }

    /// <summary>Applies the rules about ids and keys, and chooses the acknowledgement level. Returns why the write is rejected, or null.</summary>
    public WriteRejection? Check()
    {
        Rejection = CheckReadiness() ?? CheckCondition() ?? CheckDelayedIds();
        if (Rejection is not null)
        {
            return Rejection;
        }

        if (ExpectedOffset is { } expected)
        {
            EncodedBatch plain = _parts[0].Batch;
            var conditional = Proposal.Of(EntryKind.Messages, _context.Broker.AddCondition(plain.Body, expected));
            _parts[0] = _parts[0] with { Batch = plain with { Proposal = conditional } };
        }

        Acks = ChooseAcks();
        return Rejection = CheckKeys();
    }

    /// <summary>Keeps new delayed messages from being delivered before the clean-up has compared them. Dispose the result after that.</summary>
    public IDisposable? DeferDelivery() => HasDelayedPart ? _context.Delays.Defer(_context.DelayedIds.NextOffset) : null;

    /// <summary>Returns the messages that must be deleted before the write is acknowledged.</summary>
    public IReadOnlyCollection<DeleteMessage> PlanCleanUp(AppendResult append)
    {
        _result = new WriteResult(_context.Broker, Earlier?.WithRetry(ListRetried(), append) ?? append, _parts, Queue);
        if (!NeedsCleanUp)
        {
            return [];
        }

        var deletions = new HashSet<DeleteMessage>();
        for (int part = 0; part < _result.Outcomes.Count; part++)
        {
            if (_result.Outcomes[part] is not { IsStored: true } stored)
            {
                continue;
            }

            if (_parts[part].IsDelayed)
            {
                // These stay conflicts even if their originals have been cancelled since the check.
                Routed!.Conflicts.ForEach(_result.Originals.NoteDifferent);
                _context.DelayedIds.PlanDeletions(_parts[part].Topic.Name, _result, part, deletions);
            }
            else if (CleansUpKeys)
            {
                _isCleanUpComplete &= _context.Keys.PlanDeletions(stored.Topic, stored.OpenBatch(), deletions);
            }
        }

        return deletions;
    }

    /// <summary>Without its clean-up, the outcome of a write is unknown. The sender's retry is then a duplicate, and repeats the clean-up.</summary>
    public WriteResult Report(bool areDeletionsApplied)
    {
        if (_hasDelays)
        {
            _context.Delays.Wake();
        }

        return areDeletionsApplied && _isCleanUpComplete ? _result! : new WriteResult(_context.Broker, AppendResult.Unknown, _parts, Queue);
    }

    /// <summary>Returns the result of a write that has no clean-up.</summary>
    public WriteResult Complete(AppendResult append)
    {
        Invariant.Require(!NeedsCleanUp);
        PlanCleanUp(append);
        return Report(areDeletionsApplied: true);
    }

    private bool FollowsKeys(WritePart part) => _policy.FollowsKeys && part.Topic.Config.FollowsKeys;

    private int? FindChosenPartition(WritePart part)
    {
        if (Routed is not null)
        {
            return Routed.ChosenPartition;
        }

        MessageBatchReader batch = part.Batch.Open();
        return batch.ChosenOutOf == 0 ? batch.Partition : null;
    }

    private int[] ListRetried() => [.. Enumerable.Range(0, _parts.Length).Where(part => Earlier!.Outcomes[part].Status == ApplyStatus.IdOutsideRun)];

    private WriteRejection? CheckReadiness()
    {
        if (MustWaitForTerm)
        {
            return WriteRejection.NotReady("the new leader has not applied all earlier writes yet, so nothing was stored; retry shortly");
        }

        if (_hasDelays && !_context.Delays.IsTimeAgreed)
        {
            return WriteRejection.NotReady(
                "this node cannot schedule delayed messages until its clock is synchronized, so nothing was stored; retry shortly");
        }

        return null;
    }

    private WriteRejection? CheckCondition()
    {
        if (ExpectedOffset is null)
        {
            return null;
        }

        if (_hasDelays)
        {
            return WriteRejection.Invalid("a message with an expected offset cannot be delayed; nothing was stored");
        }

        int count = _parts.Sum(part => part.Batch.Open().Count);
        return count == 1
            ? null
            : WriteRejection.Invalid($"a request with an expected offset must contain exactly one message, not {count}; nothing was stored");
    }

    /// <summary>
    /// To report a conflict, the message is stored as a delayed one, which the clean-up deletes. Unlike a response from memory, that
    /// proves that this node still leads. It is due with its original, so it cannot take the id even if the leader fails before the clean-up.
    /// </summary>
    private WriteRejection? CheckDelayedIds()
    {
        Dictionary<MessagePart, DelayedId>? conflicts = null;
        for (int part = 0; part < _parts.Length && _policy.DelayedIds != DelayedIdRule.Ignore; part++)
        {
            foreach ((int position, DelayedId original) in _context.DelayedIds.FindConflicts(_parts[part]))
            {
                (conflicts ??= [])[new MessagePart(part, position)] = original;
            }
        }

        if (conflicts is null)
        {
            return null;
        }

        if (_policy.DelayedIds == DelayedIdRule.Reject || Routed?.TryDelay(_parts, conflicts) is not { } diverted)
        {
            return DelayedIdRules.Reject(conflicts.Values.First().Id);
        }

        (Routed, _parts) = (diverted, diverted.Seal(_parts[0].Topic));
        return null;
    }

    private WriteRejection? CheckKeys()
    {
        bool followsKeys = false;
        foreach (WritePart part in _parts)
        {
            followsKeys |= FollowsKeys(part);
            if (FollowsKeys(part) && _context.Keys.Check(part, FindChosenPartition(part), _policy) is { } rejection)
            {
                return rejection;
            }
        }

        return followsKeys ? _context.Keys.CheckRetry(_parts.Where(part => FollowsKeys(part) && !part.IsDelayed)) : null;
    }

    /// <summary>Only a committed entry has an outcome, which the clean-up, a delay, a condition, a job and the comparison of an id need.</summary>
    private ProposalAcks ChooseAcks()
    {
        if (NeedsCleanUp || _hasDelays || ExpectedOffset is not null || Queue is not null)
        {
            return ProposalAcks.Quorum;
        }

        ProposalAcks acks = RequestedAcks ?? ProposalAcks.None;
        for (int part = 0; part < _parts.Length && RequestedAcks is null; part++)
        {
            var ofTopic = (ProposalAcks)_parts[part].Topic.Config.Acks;
            acks = ofTopic < acks ? ofTopic : acks;
        }

        return acks == ProposalAcks.Leader && Array.Exists(_parts, HasKnownId) ? ProposalAcks.Quorum : acks;
    }

    private bool HasKnownId(WritePart part) => part.Batch.HasIds() && _context.Broker.RemembersAnyId(part.Topic.Name, part.Batch.Open());

    private List<DeleteMessage> ListOutdated()
    {
        var deletions = new HashSet<DeleteMessage>();
        Array.ForEach(_parts, part => _context.Keys.PlanDeletions(part.Topic.Name, part.Batch.Open(), deletions));
        return [.. deletions];
    }
}
