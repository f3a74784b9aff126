using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Digests;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Recovery;

/// <summary>
/// Applies the <see cref="RecoveryRule"/> while the node serves. It patches corrupt records in place. The node closes its files
/// only if the rule allows another repair right now, so a repair that must wait takes no voter away. It blocks.
/// </summary>
internal sealed class RecoveryJob(RecoveryParts parts, ServingParts node) : IBackgroundTask
{
    private readonly FactFinder _finder = new(parts);
    private readonly RecoveryProgress _progress = new(parts);
    private readonly HistoryCheck _history = new(node.Self, node.Log, node.Broker, parts.Ask);
    private readonly StateTransfer _state = new(parts, node);
    private bool _isUncertaintyStored = UncertainEnd.IsRecorded(parts.Disk);
    private bool _mayHaveReplaced = true;
    private int _surveyIntervalMs;

    public string Name => "recovery";

    public int IntervalMs => Math.Min(_surveyIntervalMs, _progress.IntervalMs);

    /// <inheritdoc cref="RecoveryProgress.Wait"/>
    public RecoveryAction.Wait? Wait => _progress.Wait;

    /// <summary>Responds to another node. For any thread.</summary>
    public PeerLog Report(PeerLogRequest request) =>
        _finder.Supply(Describe(node.Status()), request) with { Base = node.Log.FindBase(request.At), State = _state.Supply(request) };

    /// <summary>Returns a search of the nodes that respond at its first use, so that a silent one delays it only once. For any thread.</summary>
    public SearchFiles StartSearch()
    {
        Survey? survey = null;
        return search => _finder.Search(survey ??= _finder.Survey(Describe(node.Status()), LogIndex.Zero), search);
    }

    /// <exception cref="StorageException">The node must close its files, and continue with a <see cref="FolderRecovery"/>.</exception>
    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        RecoveryAction.Wait? voteWait = GuardVotes(nowMs);
        if (_history.Run(node.Status()) is { } conflict)
        {
            conflict.Save(parts.Disk);
            throw conflict.ToException(parts.Disk);
        }

        RecoveryAction action = Repair(nowMs);
        _progress.NoteAction(action is RecoveryAction.Serve ? voteWait ?? RepairState() ?? action : action, nowMs);
        if (_mayHaveReplaced && !_isUncertaintyStored && Describe(node.Status()).Is(PeerTraits.Complete | PeerTraits.Healthy))
        {
            ReplacedFolder.Empty(parts.Disk);
            _mayHaveReplaced = false;
        }

        return [];
    }

    private RecoveryAction.Wait? GuardVotes(long nowMs)
    {
        ReplicaStatus status = node.Status();
        Survey? survey = node.Votes.Uncertain > status.DurableEnd ? _finder.Survey(Describe(status), LogIndex.Zero)
            : node.Votes.MayBeReverted && !status.KnowsCommitIndex ? _finder.SurveyVoters(Describe(status))
            : null;
        _surveyIntervalMs = survey is null ? RecoveryProgress.IntervalMsMax : RecoveryProgress.BackOff(_surveyIntervalMs);
        if (survey is not null)
        {
            node.Votes.Update(survey, nowMs);
        }

        if (node.Votes.Uncertain > status.DurableEnd)
        {
            return status.Leader is null && survey is not null ? WaitOrAccept(survey, status.LastIndex) : null;
        }

        if (_isUncertaintyStored)
        {
            UncertainEnd.Clear(parts.Disk);
            node.Votes.LowerUncertain(default);
            _isUncertaintyStored = false;
        }

        return null;
    }

    private RecoveryAction.Wait? WaitOrAccept(Survey survey, LogIndex last)
    {
        LogEnd required = RecoveryRule.LimitVotesAfterLoss(node.Votes.Uncertain, survey);
        if (!_finder.IsAccepted(last))
        {
            return required < node.Votes.Uncertain ? RecoveryText.UncertainEnd(survey, last) : RecoveryText.LongerLog(survey, last);
        }

        UncertainEnd.Lower(parts.Disk, required);
        node.Votes.LowerUncertain(required);
        _finder.ConfirmAccepted(last);
        return null;
    }

    private RecoveryAction.Wait? RepairState()
    {
        PeerLog self = Describe(node.Status());
        if (!self.Is(PeerTraits.AwaitsState))
        {
            return null;
        }

        Survey survey = _finder.Survey(self, LogIndex.Zero);
        return RecoveryRule.RepairState(survey) switch
        {
            RecoveryAction.FetchState { Source: var source } => _state.TryFetch(request => _finder.AskAgain(survey, source, request))
                ? throw new StateFetchedException($"fetched the state from {source}, because no voter has it")
                : RecoveryText.NoState(survey),
            var action => action as RecoveryAction.Wait,
        };
    }

    private RecoveryAction Repair(long nowMs)
    {
        LogGap? gap = node.Log.FindGap();
        PeerLog self = Describe(node.Status());
        DataFault? fault = node.Digests.RebuildCause is { } cause ? new DataFault.Unusable(cause) : null;
        if (gap is not null)
        {
            // A leader's own copy of the gap proves nothing, so it counts as a node that has lost these entries.
            fault = new DataFault.Entries(gap, self.Committed.Index) { IsUnreadable = gap.IsUnreadable };
            self = self with { End = LogEnd.Of(gap.After), Synced = self.End, Possible = LogEnd.Max(self.End, self.Possible) };
        }

        _progress.NoteFault(fault);
        RecoveryAction action = _finder.Decide(fault, self, nowMs).Action;
        switch (action)
        {
            case RecoveryAction.Serve or RecoveryAction.Wait:
                return action;
            case RecoveryAction.Patch patch:
                node.Log.Patch(patch.Gap, patch.Entries);
                return action;
            default:
                throw fault is DataFault.Unusable ? new DivergedException(fault.Cause) : StorageException.Corrupt(fault!.Cause);
        }
    }

    private PeerLog Describe(ReplicaStatus status)
    {
        ArchiveStatus archive = node.Archiver.Status;
        bool isComplete = archive.IsComplete && node.Broker.AppliedIndex >= node.Log.PreviousIndex
            && !node.Digests.IsInDoubt && !node.Log.HasSuspects;
        bool isHealthy = status is { Leader: not null, KnowsCommitIndex: true } && node.Digests.IsConfirmed
            && status.JudgeHealth(node.Self, node.Broker.AppliedIndex, archive.LacksRange) == HealthVerdict.Ok
            && parts.Space.Level < Storage.Space.SpaceLevel.Exhausted;
        return new PeerLog(parts.LogOptions.ClusterName, node.Self, new PlacedMembership(status.MembershipIndex, status.Membership))
        {
            Traits = (status.Role == Role.Leader ? PeerTraits.Leader : 0)
                | (status.MayCampaign ? PeerTraits.Electable : 0)
                | (status.AwaitsSnapshot ? PeerTraits.AwaitsState : 0)
                | (isComplete ? PeerTraits.Complete : 0)
                | (isHealthy ? PeerTraits.Healthy : 0),
            Term = status.Term,
            End = status.End,
            Possible = node.Votes.Uncertain,
            Committed = status.ApplicableEnd,
            Start = node.Log.FindBase(node.Log.PreviousIndex),
        };
    }
}

/// <summary>The parts of a serving node that the <see cref="RecoveryJob"/> reads.</summary>
internal sealed record ServingParts(
    NodeId Self,
    LogStore Log,
    MessageBroker Broker,
    VoteGuard Votes,
    Archiver Archiver,
    DigestJob Digests,
    SnapshotSource Snapshots,
    Func<ReplicaStatus> Status);

/// <summary>A majority has outvoted the node's state, although its files may be intact.</summary>
internal sealed class DivergedException(string message) : StorageException(message);
