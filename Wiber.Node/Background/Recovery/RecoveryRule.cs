using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;
using static Wiber.Node.Background.Recovery.RecoveryAction;

namespace Wiber.Node.Background.Recovery;

/// <summary>
/// Decides what a node does about a fault. It chooses the smallest repair that the facts prove to be safe, and otherwise waits.
/// It is pure. See docs/internals/corruption.md.
/// </summary>
internal static class RecoveryRule
{
    /// <summary>A sector is overwritten with a verified copy after it has been unreadable for this long.</summary>
    public const long PatchUnreadableMs = 5_000;

    /// <summary>Unreadable data is set aside only after this long.</summary>
    public const long GiveUpUnreadableMs = 30_000;

    /// <summary>A restored vote also skips the terms that only nodes with a lost vote or disk knew, and in which they stored no entry.</summary>
    private const ulong SkippedTerms = 100;

    public static RecoveryAction Decide(RecoveryFacts facts)
    {
        RecoveryAction action = facts.Fault switch
        {
            null => new Serve(),
            DataFault.Entries entries => RepairEntries(facts, entries),
            DataFault.LogStart start => RepairStart(facts, start),
            DataFault.Dispensable file => new SetAside(file.Path),
            DataFault.Manifest => RepairManifest(facts),
            DataFault.Conflict { Mark.Agreed: var agreed } => ResolveConflict(facts, agreed),
            DataFault.Identity when MustKeepSeat(facts.Survey) => new RestoreIdentity(),
            DataFault.Vote when MustKeepSeat(facts.Survey) => new RestoreVote(new HardState(new Term(facts.Survey.Term.Value + SkippedTerms), facts.Survey.Self.Id)),
            _ => RebuildIfSafe(facts),
        };
        if (facts.Fault is not { IsUnreadable: true })
        {
            return action;
        }

        // Only a verified copy replaces unreadable bytes while they may be the cluster's last copy.
        return action switch
        {
            Patch { Gap.IsOpen: false } when facts.FaultMs >= PatchUnreadableMs => action,
            _ when facts.FaultMs < GiveUpUnreadableMs => RecoveryText.Unreadable,
            Wait or Stop => action,
            _ => facts.AcceptedLoss is not null || HasHealthyMajority(facts.Survey) ? action : RecoveryText.Unreadable,
        };
    }

    /// <summary>Returns the end that a candidate's log must reach, for a node that may have lost entries up to an end.</summary>
    public static LogEnd LimitVotes(LogEnd possible, Survey survey) =>
        survey.FindWitness() is { } witness ? LogEnd.Min(possible, witness.End) : possible;

    /// <summary>The same after an operator has accepted the loss, which covers no entry that a reachable log still has.</summary>
    public static LogEnd LimitVotesAfterLoss(LogEnd possible, Survey survey) => LogEnd.Min(possible, survey.Longest.End);

    /// <summary>Decides for a serving node that needs a snapshot. Normally the next leader sends one.</summary>
    public static RecoveryAction RepairState(Survey survey)
    {
        LogIndex? start = survey.Self.Start?.Link.Index;
        PeerLog[] keepers = [.. survey.Peers.Where(each => !each.Is(PeerTraits.AwaitsState) && each.End.Index >= start)];
        PeerLog? source = keepers.Where(each => !each.Is(PeerTraits.Recovering))
            .MaxBy(each => (each.Is(PeerTraits.Electable), each.Committed.Index >= start, each.Is(PeerTraits.Complete)));
        return survey.Self.Is(PeerTraits.Electable) && source?.Committed.Index >= start && !source.Is(PeerTraits.Electable) ? new FetchState(source.Id)
            : survey.Missing.Any() || keepers.Any(each => each.Is(PeerTraits.Electable)) ? new Serve()
            : RecoveryText.NoState(survey);
    }

    /// <summary>
    /// Whether a node without its identity or vote restores that file, because the other voters could not admit it again after a rebuild.
    /// A candidate stores its term before it requests a vote, so the terms of all members bound the one that this node has lost.
    /// </summary>
    private static bool MustKeepSeat(Survey survey)
    {
        PeerLog self = survey.Self;
        Membership[] memberships = [.. survey.Memberships];
        bool IsSelfSufficient(NodeId id) => survey.Peers.Any(each => each.Id == id && each.Is(PeerTraits.Complete) && each.Possible <= each.End);

        bool isConfirmed = memberships.All(members => members.Find(self.Id) is not null && !survey.ListMissing(members.Members).Any())
            && (survey.Asked.Count == 0 || survey.Peers.Any())
            && FindSettledLeader(survey)?.Lists(self.Id) != false;
        return isConfirmed && memberships.Any(members =>
            members.Voters.Count(IsSelfSufficient) <= members.Voters.Count / 2 || survey.Longest.End.Index < self.Committed.Index);
    }

    private static RecoveryAction RepairEntries(RecoveryFacts facts, DataFault.Entries fault)
    {
        (Survey survey, LogGap gap) = (facts.Survey, fault.Gap);
        if (facts.Fetched is { } entries && gap.Fits(entries))
        {
            return new Patch(gap, entries);
        }

        if (FindStart(survey, each => !each.Is(PeerTraits.Recovering) && each.Start?.Link.Index > gap.After.Index ? each.Start : null)
            is { } start)
        {
            return new Rebase(start);
        }

        if (WasSuperseded(gap, facts))
        {
            return gap.Through > fault.Committed
                ? new Cut(gap, LimitVotes(survey.Self.Possible, survey))
                : ResolveConflict(facts, gap.After.Index);
        }

        if (facts.Fetched is not null || facts.IsGapTooLarge || HasNoSource(survey))
        {
            return RebuildIfSafe(facts);
        }

        // After entries were applied, only a salvage keeps the later messages and their offsets.
        LogIndex? loss = survey.Committed <= gap.After.Index ? gap.After.Index : null;
        return loss is not null && loss == facts.AcceptedLoss
            ? new Cut(gap, LimitVotesAfterLoss(survey.Self.Possible, survey))
            : RecoveryText.NoCopy(survey, gap, loss);
    }

    /// <summary>Whether the gap's last entry was never committed. Then neither was any intact entry after it.</summary>
    private static bool WasSuperseded(LogGap gap, RecoveryFacts facts)
    {
        // Without a local checksum, the fetched entries are those of a trusted log. They do not fit, so it differs before the gap.
        if (gap.End.Checksum is null && facts.Fetched is not null)
        {
            return true;
        }

        return facts.Survey.FindWitness() is { } witness && (witness.End.Index < gap.Through || Differs(witness.Base, gap.End));
    }

    /// <summary>The files stay in use, because a peer may have yet to find its own corruption. Another log bounds what they omit.</summary>
    private static RecoveryAction RepairManifest(RecoveryFacts facts)
    {
        Survey survey = facts.Survey;
        bool hasSource = survey.Peers.Any(each => each.Is(PeerTraits.Complete) && each.End.Index >= survey.Self.Committed.Index);
        return (survey.FindWitness() ?? (hasSource ? survey.Longest : null)) is { } bound ? new Relist(bound.End.Index) : RebuildIfSafe(facts);
    }

    private static bool Differs(LogReset? other, GapEnd own) => other is not null && own.Checksum is { } checksum && other.Link.Checksum != checksum;

    private static RecoveryAction RepairStart(RecoveryFacts facts, DataFault.LogStart fault)
    {
        (Survey survey, LogIndex previous) = (facts.Survey, fault.Previous);

        // The membership at the start of any log is committed, so its index identifies it. The node then keeps all its segments.
        if (fault is { Link: { } link, MembershipIndex.Value: > 0 }
            && survey.Peers.FirstOrDefault(each => each.Start?.Membership.Index == fault.MembershipIndex) is { Start: { } same })
        {
            return new Rebase(new LogReset(link, same.Membership));
        }

        // Without a leader, a restarted peer can have the entry without knowing that it is committed.
        bool IsCommittedOn(PeerLog peer) => peer.Committed.Index >= previous
            || (survey.Committed >= previous && (peer.Base?.Link == fault.Link || peer == survey.FindWitness()));

        // No peer is needed to know what precedes the first entry.
        LogReset? start = previous == LogIndex.Zero && survey.Self.End.Index > previous
            ? new LogReset(LogLink.Start, new PlacedMembership(previous, Membership.Unknown))
            : FindStart(survey, each => each.Start?.Link.Index >= previous ? each.Start : IsCommittedOn(each) ? each.Base : null);
        return start is not null ? new Rebase(start)
            : HasNoSource(survey) ? RebuildIfSafe(facts)
            : RecoveryText.NoStart(survey);
    }

    /// <summary>The earliest start keeps the most. An incomplete node will do only if no other can still come up.</summary>
    private static LogReset? FindStart(Survey survey, Func<PeerLog, LogReset?> startOf) => survey.Peers
        .Where(each => each.Is(PeerTraits.Complete) || !survey.Missing.Any())
        .Select(startOf)
        .OfType<LogReset>()
        .MinBy(start => start.Link.Index);

    /// <summary>Whether waiting for a copy is pointless: the node is alone, or the leader will not supply one.</summary>
    private static bool HasNoSource(Survey survey) => survey.Asked.Count == 0 || FindSettledLeader(survey)?.Lists(survey.Self.Id) == false;

    private static RecoveryAction ResolveConflict(RecoveryFacts facts, LogIndex agreed) =>
        facts.AcceptedLoss == agreed ? new Rebuild() : RecoveryText.Conflict(facts.Survey.Self.Id, agreed);

    private static RecoveryAction RebuildIfSafe(RecoveryFacts facts)
    {
        Survey survey = facts.Survey;
        if (FindObstacle(survey) is { } obstacle)
        {
            return new Stop(obstacle);
        }

        bool isSafe = HasHealthyMajority(survey);
        return (isSafe && facts.MissingBytes <= 0) || facts.AcceptedLoss == LogIndex.Zero ? new Rebuild()
            : isSafe ? RecoveryText.NoSpace(survey.Self.Id, facts.MissingBytes)
            : RecoveryText.NoMajority(survey);
    }

    /// <summary>Whether the other voters have all data, and can commit without this node, as they must to admit it again.</summary>
    private static bool HasHealthyMajority(Survey survey)
    {
        bool IsGoodCopy(NodeId id) => survey.Responses.Any(each => each.Id == id && each.Is(PeerTraits.Complete | PeerTraits.Healthy));

        return FindSettledLeader(survey) is { Members.Membership.Voters: var voters } leader
            && leader.Lists(survey.Self.Id)
            && IsGoodCopy(leader.Id)
            && voters.Count(IsGoodCopy) > voters.Count / 2;
    }

    private static PeerLog? FindSettledLeader(Survey survey) =>
        survey.Responses.Where(each => each.Is(PeerTraits.Leader)).MaxBy(each => each.Term) is { } leader
        && leader.Members.Index <= leader.Committed.Index
            ? leader
            : null;

    private static string? FindObstacle(Survey survey)
    {
        NodeId self = survey.Self.Id;
        if (survey.Asked.Count == 0)
        {
            return "it is the only node";
        }

        if (FindSettledLeader(survey) is { } leader && !leader.Lists(self))
        {
            return $"its data folder is not a member of the cluster that {leader.Id} leads";
        }

        // A voter that is down may know a later membership.
        IReadOnlyList<NodeId> voters = survey.Responses.MaxBy(each => each.Members.Index)?.Members.Membership.Voters ?? [];
        NodeId[] rest = [.. voters.Where(voter => voter.Value != self.Value)];
        return voters.Count > 0 && rest.Length <= voters.Count / 2 && rest.All(voter => survey.Responses.Any(each => each.Id == voter))
            ? "the other voters are not a majority"
            : null;
    }
}

/// <summary>The input of the <see cref="RecoveryRule"/>.</summary>
/// <param name="Fault">Null if the files are intact.</param>
/// <param name="Survey">The accounts of all nodes.</param>
internal sealed record RecoveryFacts(DataFault? Fault, Survey Survey)
{
    /// <summary>How long reads have been failing.</summary>
    public long FaultMs { get; init; }

    /// <summary>All entries of the gap, verified from its end; null if no reachable node has one of them.</summary>
    public IReadOnlyList<LogEntry>? Fetched { get; init; }

    /// <summary>Whether the entries exceed the memory limit of a repair.</summary>
    public bool IsGapTooLarge { get; init; }

    /// <summary>How much more free space a second copy of the data would need outside the reserve.</summary>
    public long MissingBytes { get; init; }

    /// <summary>The entry after which an operator has accepted a loss.</summary>
    public LogIndex? AcceptedLoss { get; init; }
}
