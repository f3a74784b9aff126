using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Background.Recovery;

/// <summary>Collects the facts for the <see cref="RecoveryRule"/>, whether the node's files are open or not. It blocks.</summary>
internal sealed class FactFinder(RecoveryParts parts)
{
    private const long GapBytesMax = 256 * 1024 * 1024;

    private long? _unreadableSinceMs;

    /// <summary>Asks the members that this node knows, and then any that it learns of.</summary>
    public Survey Survey(PeerLog self, LogIndex at)
    {
        List<Member> asked = [];
        List<PeerLog> responses = [];
        IEnumerable<Member> known = [.. self.Members.Membership.Members, .. parts.Contacts()];
        while (known.ExceptBy([self.Id.Value, .. asked.Select(NameOf)], NameOf).ToArray() is { Length: > 0 } next)
        {
            asked.AddRange(next);
            responses.AddRange(parts.Ask(next, new PeerLogRequest(at)));
            known = responses.Where(each => each.Members.Index >= self.Members.Index || each.End > self.End)
                .SelectMany(each => each.Members.Membership.Members);
        }

        return new Survey(self, asked, responses);
    }

    /// <summary>Asks only the voters, so that a silent learner or former member delays no election.</summary>
    public Survey SurveyVoters(PeerLog self)
    {
        Member[] voters = [.. self.Members.Membership.Members.Where(each => each.Role == MemberRole.Voter && NameOf(each) != self.Id.Value)];
        return new Survey(self, voters, parts.Ask(voters, default));
    }

    /// <summary>Decides on a fault. An operator's acceptance counts only for the loss that the rule would otherwise wait for.</summary>
    public Decision Decide(DataFault? fault, PeerLog self, long nowMs)
    {
        RecoveryFacts facts = Collect(fault, self, nowMs);
        RecoveryAction action = RecoveryRule.Decide(facts);
        if (action is RecoveryAction.Rebuild && parts.Space.Measure() is { ReserveBytes: > 0 } usage)
        {
            facts = facts with { MissingBytes = CorruptFolder.MeasureData(parts.Disk) - usage.HeadroomBytes };
            action = RecoveryRule.Decide(facts);
        }

        if (action is RecoveryAction.Wait { Loss: { } loss } && IsAccepted(loss))
        {
            facts = facts with { AcceptedLoss = loss };
            action = RecoveryRule.Decide(facts);
        }

        return new Decision(action, facts);
    }

    public bool IsAccepted(LogIndex after) => parts.Disk.Exists(AcceptancePath(after));

    /// <summary>The operator's command waits for the file to disappear.</summary>
    public void ConfirmAccepted(LogIndex after)
    {
        parts.Logger.LogWarning("REPAIR -> an operator has accepted the loss of the entries after {After}", after);
        parts.Disk.Delete(AcceptancePath(after));
        parts.Disk.SyncFolder("");
    }

    /// <summary>Adds the requested entries and messages to this node's account. For any thread.</summary>
    public PeerLog Supply(PeerLog self, PeerLogRequest request) => self with
    {
        Entries = ReadEntries(request),
        Messages = request.Messages is { } search
            ? new IntactMessages(parts.Disk, PeerProtocol.Group, self.Id.Disk, !self.Is(PeerTraits.Recovering)).Find(search)
            : null,
    };

    /// <summary>Searches the files of this node and of its peers. For any thread.</summary>
    public IEnumerable<FoundMessages> Search(Survey survey, MessageSearch search)
    {
        PeerLog self = survey.Self;
        foreach (PeerLog node in survey.Peers.Prepend(self))
        {
            var request = new PeerLogRequest { Messages = search };
            while ((node == self ? Supply(self, request) : AskAgain(survey, node.Id, request))?.Messages is { } found)
            {
                yield return found;
                request = request with { Messages = search with { AfterFile = found.File } };
            }
        }
    }

    /// <summary>Sends a request to a node of a survey; null unless the same disk responds.</summary>
    public PeerLog? AskAgain(Survey survey, NodeId node, PeerLogRequest request) =>
        parts.Ask([.. survey.Asked.Where(each => NameOf(each) == node.Value)], request).FirstOrDefault(each => each.Id == node);

    private static string NameOf(Member member) => member.Id.Value;

    private static string AcceptancePath(LogIndex after) => $"{NodeFiles.AcceptedLossPrefix}{after}";

    private List<LogEntry> ReadEntries(PeerLogRequest request) =>
        request.Checksum is { } checksum ? IntactEntries.Read(parts.Disk, PeerProtocol.Group, request.After, request.At, checksum) : [];

    private RecoveryFacts Collect(DataFault? fault, PeerLog self, long nowMs)
    {
        _unreadableSinceMs = fault is { IsUnreadable: true } ? _unreadableSinceMs ?? nowMs : null;
        Survey survey = fault switch
        {
            null or DataFault.Conflict => new Survey(self, [], []),
            DataFault.Entries entries => Survey(self, entries.Gap.Through),
            DataFault.LogStart start => Survey(self, start.Previous),
            _ => Survey(self, LogIndex.Zero),
        };
        var facts = new RecoveryFacts(fault, survey) { FaultMs = (nowMs - _unreadableSinceMs) ?? 0 };
        return fault is DataFault.Entries { Gap: var gap } ? Fetch(gap, facts) : facts;
    }

    /// <summary>Fetches backwards, so that each entry is verified on arrival, and each can come from another node.</summary>
    private RecoveryFacts Fetch(LogGap gap, RecoveryFacts facts)
    {
        var entries = new List<LogEntry>();
        var request = new PeerLogRequest(gap.Through, gap.End.Checksum ?? facts.Survey.FindTrustedBase()?.Link.Checksum, gap.After.Index);
        for (long bytes = 0; request.At > request.After;)
        {
            if (bytes > GapBytesMax || FetchPage(request, facts.Survey) is not [.., var oldest] page)
            {
                return facts with { IsGapTooLarge = bytes > GapBytesMax };
            }

            entries.AddRange(page);
            bytes += LogEntry.MeasureBytes(page);
            request = request with { At = oldest.Index.Previous, Checksum = oldest.Header.Chain };
        }

        entries.Reverse();
        return facts with { Fetched = entries };
    }

    private List<LogEntry>? FetchPage(PeerLogRequest request, Survey survey) => request.Checksum is not { } checksum
        ? null
        : survey.Asked
            .Where(node => survey.Responses.Any(each => each.Id.Value == NameOf(node)))
            .SelectMany(node => parts.Ask([node], request).Select(response => response.Entries))
            .Prepend(ReadEntries(request))
            .Select(page => IntactEntries.TakeChain(page.TakeWhile(entry => entry.Index > request.After), request.At, checksum))
            .FirstOrDefault(page => page.Count > 0);
}

/// <summary>An action, and the facts that led to it.</summary>
internal sealed record Decision(RecoveryAction Action, RecoveryFacts Facts);

/// <summary>The dependencies of a recovery.</summary>
internal sealed record RecoveryParts(IDisk Disk, LogStoreOptions LogOptions, AskPeers Ask, RepairHistory Repairs, ILogger Logger)
{
    /// <summary>More nodes to ask, in case the stored membership is lost or outdated. Only members count for a decision.</summary>
    public Func<IEnumerable<Member>> Contacts { get; init; } = () => [];

    public SpaceLedger Space => LogOptions.Space;
}
