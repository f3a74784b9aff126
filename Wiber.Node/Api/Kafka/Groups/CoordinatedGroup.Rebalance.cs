using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Kafka.Groups;

// How members come together: join, wait for each other, get what the leader of the group computed.
internal sealed partial class CoordinatedGroup
{
    /// <summary>
    /// How long the first members of a group wait for more after the last one came, so that consumers started by one script share at once.
    /// Kafka waits 3 s; processes that start together come within a fraction of that.
    /// </summary>
    public const int GatheringMs = 200;

    /// <summary>How long they wait at most while more and more come.</summary>
    public const int GatheringMsMax = 3_000;

    /// <summary>How long the others wait for a client that was told an id and has not joined by it. Later the id is not known any more.</summary>
    public const int GivenIdMsMax = 5_000;

    /// <summary>How long the others wait for a client whose connection broke while it joined. One that lives joins again at once.</summary>
    public const int BrokenMsMax = 5_000;

    /// <summary>From this version of JoinGroup on a client has to join by an id, so that one that gives up leaves no member behind.</summary>
    private const short IdRequiredVersion = 4;

    /// <summary>From this version of JoinGroup on a leader can be told not to compute anything.</summary>
    private const short SkipAssignmentVersion = 9;

    private long _beganMs;
    private long _joinedMs;
    private bool _isGathering;
    private bool _isAssigned;

    private int RebalanceTimeoutMs => _members.Values.Max(member => member.RebalanceTimeoutMs);

    /// <summary>A client joins, or joins again because it was told to or subscribes to something else.</summary>
    /// <returns>Completes when all are there.</returns>
    public Task<JoinGroupResponse> Join(JoinGroupRequest request, short version, KafkaClient client, long nowMs)
    {
        CoordinatedMember? earlier = request is { MemberId.Length: 0, GroupInstanceId: { } instance } ? FindInstance(instance) : null;
        if (FindRefusal(request, earlier?.Id ?? request.MemberId) is { } refusal)
        {
            return Task.FromResult(RefuseJoin(request.MemberId, refusal));
        }

        if (earlier is not null)
        {
            return Return(earlier, request, version, client, nowMs);
        }

        bool isNew = request.MemberId.Length == 0;
        string id = isNew ? $"{request.GroupInstanceId ?? CoordinatedMember.Shorten(client.Id)}-{_nextGuid()}" : request.MemberId;
        if (isNew && request.GroupInstanceId is null && version >= IdRequiredVersion)
        {
            _givenIds.Add(id, nowMs);
            return Task.FromResult(RefuseJoin(id, KafkaError.MemberIdRequired));
        }

        if (isNew || _givenIds.Remove(id))
        {
            var member = new CoordinatedMember(id, request.GroupInstanceId) { IsNameless = isNew };
            _members.Add(id, member);
            return Wait(member, request, client, nowMs);
        }

        KafkaError error = Identify(id, request.GroupInstanceId, generation: null, out CoordinatedMember? known);
        if (error != KafkaError.None)
        {
            return Task.FromResult(RefuseJoin(id, error));
        }

        // One that did not get the answer asks again. The leader of the group asks when it wants to share anew.
        bool goesOn = IsSame(known!, request)
            && (Phase == CoordinatedPhase.CompletingRebalance || (Phase == CoordinatedPhase.Stable && id != _leader));
        known!.HeardMs = nowMs;
        return goesOn ? Task.FromResult(Answer(known)) : Wait(known, request, client, nowMs);
    }

    /// <summary>The connection on which a join waited is gone. The client may come back by its id, if it knows it.</summary>
    /// <returns>Whether it still waited.</returns>
    public bool AbandonJoin(Task<JoinGroupResponse> join, long nowMs)
    {
        if (_members.Values.FirstOrDefault(member => member.Joining?.Task == join) is not { } member)
        {
            return false;
        }

        member.Joining = null;
        member.HeardMs = nowMs - Math.Max(0, member.SessionTimeoutMs - BrokenMsMax);
        if (member.IsNameless)
        {
            Remove(member, KafkaError.UnknownMemberId);
            GoOnWithout(nowMs);
        }

        return true;
    }

    /// <summary>A member asks for what it gets; that of the leader of the group says it for all.</summary>
    /// <returns>Completes when that is known, and in the log.</returns>
    public Task<SyncGroupResponse> Sync(SyncGroupRequest request, long nowMs)
    {
        KafkaError error = Identify(request.MemberId, request.GroupInstanceId, request.GenerationId, out CoordinatedMember? member);
        bool isOther = request.ProtocolType is { } type && type != _protocolType;
        bool isOtherWay = request.ProtocolName is { } name && name != _protocol;
        error = error != KafkaError.None ? error
            : isOther || isOtherWay ? KafkaError.InconsistentGroupProtocol
            : Phase == CoordinatedPhase.PreparingRebalance ? KafkaError.RebalanceInProgress
            : KafkaError.None;
        if (error != KafkaError.None)
        {
            return Task.FromResult(RefuseSync(error));
        }

        member!.HeardMs = nowMs;
        member.IsAwaited = false;
        if (Phase == CoordinatedPhase.Stable)
        {
            return Task.FromResult(AnswerSync(member));
        }

        member.Syncing?.TrySetResult(RefuseSync(KafkaError.RebalanceInProgress));
        member.Syncing = new TaskCompletionSource<SyncGroupResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<SyncGroupResponse> answer = member.Syncing.Task;
        if (member.Id == _leader && !_isAssigned)
        {
            Assign(request.Assignments);
        }

        return answer;
    }

    /// <summary>The connection on which a member waited for its assignment is gone. It may ask again.</summary>
    /// <returns>Whether it still waited.</returns>
    public bool AbandonSync(Task<SyncGroupResponse> sync, long nowMs)
    {
        if (_members.Values.FirstOrDefault(member => member.Syncing?.Task == sync) is not { } member)
        {
            return false;
        }

        member.Syncing = null;
        member.HeardMs = nowMs;
        return true;
    }

    /// <summary>Says what became of what <see cref="FindWrite"/> gave.</summary>
    /// <param name="command">That command.</param>
    /// <param name="status">What came of it; nothing if it is not in the log, or that is not known.</param>
    /// <param name="nowMs">The time.</param>
    public void NoteWritten(GroupCommand command, GroupStatus? status, long nowMs)
    {
        if (command is not CompleteRebalance complete
            || complete.Generation != Generation
            || Phase != CoordinatedPhase.CompletingRebalance)
        {
            return;
        }

        switch (status)
        {
            case GroupStatus.Joined:
                Phase = CoordinatedPhase.Stable;
                foreach (CoordinatedMember member in _members.Values)
                {
                    member.CompleteSync(AnswerSync(member), nowMs);
                }

                break;
            case GroupStatus.OtherKind when _findLogged() is { UsesConsumerProtocol: true }:
                Close(KafkaError.UnknownMemberId);
                break;
            case null or GroupStatus.OtherGeneration:
                Begin(nowMs);
                break;
            default:
                Close(status == GroupStatus.OtherKind ? KafkaError.InconsistentGroupProtocol : KafkaError.GroupMaxSizeReached);
                break;
        }
    }

    internal static JoinGroupResponse RefuseJoin(string id, KafkaError error) =>
        new() { ErrorCode = (short)error, MemberId = id, ProtocolName = "" };

    internal static SyncGroupResponse RefuseSync(KafkaError error) => new() { ErrorCode = (short)error };

    /// <summary>
    /// Gives a restarted static member a new id, and fences the old one. The group rebalances only if its protocol or the
    /// member's topics change. The rest of the metadata, such as the owned partitions, differs after every restart.
    /// </summary>
    private Task<JoinGroupResponse> Return(
        CoordinatedMember earlier, JoinGroupRequest request, short version, KafkaClient client, long nowMs)
    {
        CoordinatedMember member = earlier.Rename($"{earlier.InstanceId}-{_nextGuid()}");
        member.Update(request, client);
        TrackTopics(member);
        Remove(earlier, KafkaError.FencedInstanceId);
        _members.Add(member.Id, member);
        bool isLeader = _leader == earlier.Id;
        _leader = isLeader ? member.Id : _leader;
        if (Phase != CoordinatedPhase.Stable
            || request.ProtocolType != _protocolType
            || SelectProtocol() != _protocol
            || !TopicsOf(earlier).SetEquals(TopicsOf(member)))
        {
            return Wait(member, request, client, nowMs);
        }

        member.HeardMs = nowMs;
        CountBytes();

        // It must not compute anything, as it would if it took itself for the leader of a new rebalance.
        JoinGroupResponse answer = Answer(member);
        answer.SkipAssignment = isLeader && version >= SkipAssignmentVersion;
        if (isLeader && !answer.SkipAssignment)
        {
            (answer.Leader, answer.Members) = (earlier.Id, []);
        }

        return Task.FromResult(answer);
    }

    private Task<JoinGroupResponse> Wait(CoordinatedMember member, JoinGroupRequest request, KafkaClient client, long nowMs)
    {
        member.Refuse(KafkaError.RebalanceInProgress);
        member.Update(request, client);
        member.Joining = new TaskCompletionSource<JoinGroupResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<JoinGroupResponse> answer = member.Joining.Task;
        CountBytes();
        _protocolType = request.ProtocolType;
        _joinedMs = nowMs;
        if (Phase != CoordinatedPhase.PreparingRebalance)
        {
            Begin(nowMs);
        }

        TryComplete(nowMs);
        return answer;
    }

    private HashSet<string> TopicsOf(CoordinatedMember member) =>
        _protocolType == ConsumerProtocol.Type ? [.. ConsumerProtocol.ReadTopics(member.MetadataFor(_protocol).Span) ?? []] : [];

    /// <summary>
    /// Each member votes for the first of its protocols that all members support. A tie keeps the current protocol.
    /// </summary>
    private string SelectProtocol()
    {
        IEnumerable<string> offered = _members.GetAt(0).Value.Protocols.Select(each => each.Name);
        HashSet<string> candidates = [.. offered.Where(name => _members.Values.All(member => member.Knows(name)))];
        return _members.Values
            .CountBy(member => member.Protocols.First(each => candidates.Contains(each.Name)).Name)
            .MaxBy(votes => (votes.Value, votes.Key == _protocol)).Key;
    }

    private void CountBytes() => DataBytes = _members.Values.Sum(member => member.DataBytes);

    /// <summary>Why a client cannot be in this group, whatever the group is at.</summary>
    private KafkaError? FindRefusal(JoinGroupRequest request, string id)
    {
        CoordinatedMember[] others = [.. _members.Values.Where(member => member.Id != id)];
        bool fits = others.Length == 0
            || (request.ProtocolType == _protocolType
                && request.Protocols.Any(protocol => others.All(member => member.Knows(protocol.Name))));
        long bytes = others.Sum(member => member.DataBytes) + request.Protocols.Sum(protocol => (long)protocol.Metadata.Length);
        return request.ProtocolType.Length == 0 || request.Protocols.Count == 0 || !fits ? KafkaError.InconsistentGroupProtocol

            // Clients retry the first error, so a rolling restart can return from the KIP-848 protocol.
            : _findLogged() is { IsTaken: true } taken
                ? (taken.UsesConsumerProtocol ? KafkaError.CoordinatorLoadInProgress : KafkaError.InconsistentGroupProtocol)
            : others.Length + _givenIds.Keys.Count(given => given != id) >= GroupLimits.MembersPerGroup
                || bytes > ClassicLimits.DataBytesPerGroup
                ? KafkaError.GroupMaxSizeReached
            : null;
    }

    /// <summary>Whether a member says what it said before, as far as that counts in the way of sharing that the group has.</summary>
    private bool IsSame(CoordinatedMember member, JoinGroupRequest request) =>
        request.Protocols.FirstOrDefault(protocol => protocol.Name == _protocol) is { } now
        && member.MetadataFor(_protocol).Span.SequenceEqual(now.Metadata.Span);

    private void Begin(long nowMs)
    {
        foreach (CoordinatedMember member in _members.Values)
        {
            member.CompleteSync(RefuseSync(KafkaError.RebalanceInProgress), nowMs);
            member.IsAwaited = false;
        }

        _isGathering = Phase == CoordinatedPhase.Empty;
        _isAssigned = false;
        _beganMs = nowMs;
        Phase = CoordinatedPhase.PreparingRebalance;
    }

    /// <summary>Ends the joining if all are there, or if the others waited long enough.</summary>
    private void TryComplete(long nowMs)
    {
        if (Phase != CoordinatedPhase.PreparingRebalance || _members.Count == 0)
        {
            return;
        }

        bool isComplete = _givenIds.Count == 0 && _members.Values.All(member => member.Joining is not null);
        long patienceMs = _isGathering ? GatheringMsMax : RebalanceTimeoutMs;
        if ((isComplete && (!_isGathering || nowMs - _joinedMs >= GatheringMs)) || nowMs - _beganMs >= patienceMs)
        {
            Complete(nowMs);
        }
    }

    private void Complete(long nowMs)
    {
        // Static members that are away keep their place until their session is over.
        foreach (CoordinatedMember absent in _members.Values.Where(each => each is { Joining: null, InstanceId: null }).ToArray())
        {
            Remove(absent, KafkaError.UnknownMemberId);
        }

        CoordinatedMember[] joined = [.. _members.Values.Where(member => member.Joining is not null)];
        if (joined.Length == 0)
        {
            Phase = _members.Count == 0 ? CoordinatedPhase.Empty : Phase;
            _beganMs = nowMs;
            return;
        }

        Generation = (int)(Math.Max(Generation, _findLogged()?.Generation ?? 0) + 1);
        _leader = (joined.FirstOrDefault(member => member.Id == _leader) ?? joined[0]).Id;
        _protocol = SelectProtocol();
        _beganMs = nowMs;
        Phase = CoordinatedPhase.CompletingRebalance;
        foreach (CoordinatedMember member in joined)
        {
            member.HeardMs = nowMs;
            member.IsAwaited = true;
            member.IsNameless = false;
            member.Joining!.TrySetResult(Answer(member));
            member.Joining = null;
        }
    }

    private void Assign(IReadOnlyList<SyncGroupRequest.SyncGroupRequestAssignment> assignments)
    {
        var byMember = new Dictionary<string, ReadOnlyMemory<byte>>(StringComparer.Ordinal);
        foreach (SyncGroupRequest.SyncGroupRequestAssignment assignment in assignments)
        {
            byMember[assignment.MemberId] = assignment.Assignment;
        }

        foreach (CoordinatedMember member in _members.Values)
        {
            member.Assignment = byMember.GetValueOrDefault(member.Id).ToArray();
            TrackTopics(member);
        }

        CountBytes();
        _isAssigned = true;
        if (!ToLogged().IsValid)
        {
            Close(KafkaError.GroupMaxSizeReached);
        }
    }

    private JoinGroupResponse Answer(CoordinatedMember member) => new()
    {
        GenerationId = Generation,
        ProtocolType = _protocolType,
        ProtocolName = _protocol,
        Leader = _leader,
        MemberId = member.Id,
        Members = member.Id != _leader ? [] :
        [
            .. _members.Values.Select(each => new JoinGroupResponse.JoinGroupResponseMember
            {
                MemberId = each.Id,
                GroupInstanceId = each.InstanceId,
                Metadata = each.MetadataFor(_protocol),
            }),
        ],
    };

    private SyncGroupResponse AnswerSync(CoordinatedMember member) => new()
    {
        ProtocolType = _protocolType,
        ProtocolName = _protocol,
        Assignment = member.Assignment,
    };
}
