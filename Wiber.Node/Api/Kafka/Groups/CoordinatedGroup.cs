using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// The rules by which Kafka clients share work (the "classic" protocol), for one group on the leader. All members join, and wait for each
/// other. One of them, the leader of the group, then computes who gets what, and all fetch their part from here. Who comes, goes or changes
/// its subscription has them join anew.
/// <para>
/// It knows neither clock nor log. Times are given to it, and <see cref="FindWrite"/> says what the log is to learn. What is not in the log is
/// lost with the leader: joins under way, and when somebody was last heard. Not thread-safe.
/// </para>
/// </summary>
internal sealed partial class CoordinatedGroup
{
    private readonly Func<ClassicView?> _findLogged;
    private readonly Func<Guid> _nextGuid;
    private readonly Func<string, LogIndex?> _findCreation;
    private readonly OrderedDictionary<string, CoordinatedMember> _members = new(StringComparer.Ordinal);

    // Ids that clients were told to join by, and when.
    private readonly Dictionary<string, long> _givenIds = new(StringComparer.Ordinal);

    private string _protocolType = "";
    private string _protocol = "";
    private string _leader = "";

    /// <summary>Goes on from what the log has of the group. To a new leader all members are as good as just heard.</summary>
    /// <param name="name">The group's name.</param>
    /// <param name="findLogged">Gives what the log has of it now.</param>
    /// <param name="nowMs">The time.</param>
    /// <param name="nextGuid">Makes ids of members unique; by default by chance.</param>
    /// <param name="findCreation">Returns the log entry that created a topic.</param>
    public CoordinatedGroup(
        string name, Func<ClassicView?> findLogged, long nowMs, Func<Guid>? nextGuid = null, Func<string, LogIndex?>? findCreation = null)
    {
        Name = name;
        _findLogged = findLogged;
        _nextGuid = nextGuid ?? Guid.NewGuid;
        _findCreation = findCreation ?? (_ => null);
        if (findLogged() is not { State: { Members.Count: > 0 } state } logged)
        {
            return;
        }

        (_protocolType, _protocol, _leader) = (state.ProtocolType, state.Protocol, state.Leader);
        Generation = (int)logged.Generation;
        Phase = CoordinatedPhase.Stable;
        foreach (ClassicMember member in state.Members)
        {
            _members.Add(member.Id, CoordinatedMember.Of(member, _protocol, nowMs));
            TrackTopics(_members[member.Id]);
        }

        CountBytes();
        if (!state.IsWhole)
        {
            Begin(nowMs);
        }
    }

    public string Name { get; }

    public CoordinatedPhase Phase { get; private set; }

    /// <summary>The number of the last rebalance.</summary>
    public int Generation { get; private set; }

    public int MemberCount => _members.Count;

    /// <summary>Bytes that members make the leader keep.</summary>
    public long DataBytes { get; private set; }

    /// <summary>Whether nothing would be lost if this were forgotten.</summary>
    public bool IsIdle => _members.Count == 0 && _givenIds.Count == 0 && FindWrite() is null;

    /// <summary>Whether a join is that of a current member, or of a static member's successor.</summary>
    public bool HasMember(JoinGroupRequest request) =>
        _members.ContainsKey(request.MemberId) || (request.GroupInstanceId is { } instance && FindInstance(instance) is not null);

    /// <summary>Whether a static member can use its id with the next leader, because the log has no other id for its instance.</summary>
    public bool SurvivesFailover(string id) => _members.TryGetValue(id, out CoordinatedMember? member)
        && _findLogged()?.State.Members.Any(each => each.InstanceId == member.InstanceId && each.Id != id) != true;

    public int CountUnlogged() => Math.Max(0, _members.Count - (_findLogged()?.State.Members.Count ?? 0));

    /// <summary>Applies the last <see cref="ReportSilence"/>. Call it before the first request.</summary>
    public void Inherit(IReadOnlyList<(LogIndex JoinedAt, long SilentMs)> report)
    {
        foreach (CoordinatedMember member in _members.Values)
        {
            LogIndex key = ReportSilence.ClassicKey(member.Id);
            member.InheritedMs = report.FirstOrDefault(each => each.JoinedAt == key).SilentMs + GroupSessions.LookIntervalMs;
        }
    }

    /// <summary>The members that have not contacted this leader, for the next <see cref="ReportSilence"/>.</summary>
    public (LogIndex JoinedAt, long SilentMs)[] ListSilent(long nowMs) =>
    [
        .. _members.Values.Where(member => member.InheritedMs is not null)
            .Select(member => (ReportSilence.ClassicKey(member.Id), member.InheritedMs!.Value + Math.Max(0, nowMs - member.HeardMs))),
    ];

    /// <summary>Makes the members join again, as a change of a subscription would. Returns false if a rebalance is in progress.</summary>
    public bool RequestRebalance(long nowMs)
    {
        bool isStable = Phase == CoordinatedPhase.Stable;
        if (isStable)
        {
            Begin(nowMs);
        }

        return isStable;
    }

    /// <summary>A member says that it lives.</summary>
    public KafkaError Beat(HeartbeatRequest request, long nowMs)
    {
        RemoveIfTopicRecreated(request.MemberId, nowMs);
        KafkaError error = Identify(request.MemberId, request.GroupInstanceId, request.GenerationId, out CoordinatedMember? member);
        if (error == KafkaError.None)
        {
            member!.HeardMs = nowMs;
        }

        return error != KafkaError.None ? error
            : Phase == CoordinatedPhase.PreparingRebalance ? KafkaError.RebalanceInProgress
            : KafkaError.None;
    }

    /// <summary>Validates the member and the generation of a commit.</summary>
    public CommitPermit CheckCommit(OffsetCommitRequest request, bool isTransactional, long nowMs)
    {
        if (request.GenerationIdOrMemberEpoch < 0 && _members.Count == 0)
        {
            return new CommitPermit(KafkaError.None);
        }

        RemoveIfTopicRecreated(request.MemberId, nowMs);
        KafkaError error = Identify(
            request.MemberId, request.GroupInstanceId, request.GenerationIdOrMemberEpoch, out CoordinatedMember? member);
        if (error != KafkaError.None || (Phase == CoordinatedPhase.CompletingRebalance && !isTransactional))
        {
            return new CommitPermit(error == KafkaError.None ? KafkaError.RebalanceInProgress : error);
        }

        member!.HeardMs = nowMs;

        // The log lacks the generation and the new members of a rebalance in progress. It only has to verify that no rebalance
        // has ended since this check, and any of its members serves for that.
        return _findLogged() is { State.Members: [var first, ..] } logged
            ? new CommitPermit(KafkaError.None, (logged.State.Find(member.Id) ?? first).Id, (int)logged.Generation)
            : new CommitPermit(KafkaError.None);
    }

    /// <summary>A member leaves. A static one may be named by its instance id alone.</summary>
    public KafkaError Leave(string id, string? instanceId, long nowMs)
    {
        if (_givenIds.Remove(id))
        {
            TryComplete(nowMs);
            return KafkaError.None;
        }

        string known = id.Length == 0 && instanceId is not null ? FindInstance(instanceId)?.Id ?? "" : id;
        KafkaError error = Identify(known, instanceId, generation: null, out CoordinatedMember? member);
        if (member is not null && error == KafkaError.None)
        {
            Remove(member, KafkaError.UnknownMemberId);
            GoOnWithout(nowMs);
        }

        return error;
    }

    /// <summary>Time has passed: gives up who was silent or kept the others waiting. To be called every now and then.</summary>
    public void Tick(long nowMs)
    {
        CoordinatedMember[] silent =
        [
            .. _members.Values.Where(member =>
                member is { Joining: null, Syncing: null } && member.IsExpired(nowMs)),
        ];
        bool isLate =
            Phase is CoordinatedPhase.CompletingRebalance or CoordinatedPhase.Stable && nowMs - _beganMs > RebalanceTimeoutMs;
        CoordinatedMember[] late = isLate ? [.. _members.Values.Where(member => member.IsAwaited && member.Syncing is null)] : [];
        foreach (CoordinatedMember member in silent.Union(late))
        {
            Remove(member, KafkaError.UnknownMemberId);
        }

        foreach (string id in _givenIds.Where(given => nowMs - given.Value > GivenIdMsMax).Select(given => given.Key).ToArray())
        {
            _givenIds.Remove(id);
        }

        if (silent.Length + late.Length > 0)
        {
            GoOnWithout(nowMs);
        }
        else
        {
            TryComplete(nowMs);
        }
    }

    /// <summary>This node stood still and could hear nobody, so nobody was silent.</summary>
    public void Forgive(long nowMs)
    {
        foreach (CoordinatedMember member in _members.Values)
        {
            long? inheritedMs = member.InheritedMs;
            member.HeardMs = nowMs;
            member.InheritedMs = inheritedMs;
        }
    }

    /// <summary>Ends everything: all who wait get this error.</summary>
    public void Close(KafkaError error)
    {
        foreach (CoordinatedMember member in _members.Values.ToArray())
        {
            Remove(member, error);
        }

        Phase = CoordinatedPhase.Empty;
    }

    /// <summary>
    /// What the log does not know yet: the end of a rebalance, a static member that came back, or members that are gone. Say with
    /// <see cref="NoteWritten"/> what became of it, and ask again.
    /// </summary>
    public GroupCommand? FindWrite()
    {
        if (Phase == CoordinatedPhase.CompletingRebalance && _isAssigned)
        {
            return new CompleteRebalance(Name, Generation, ToLogged());
        }

        var gone = new List<string>();
        foreach (ClassicMember earlier in _findLogged()?.State.Members ?? [])
        {
            if (_members.ContainsKey(earlier.Id))
            {
                continue;
            }

            CoordinatedMember? successor = earlier.InstanceId is { } instance ? FindInstance(instance) : null;
            if (successor is null)
            {
                gone.Add(earlier.Id);
            }
            else
            {
                // During a rebalance, the log still has the previous generation, which the old subscription and assignment belong to.
                return new ReplaceClassicMember(
                    Name, earlier.Id, Phase == CoordinatedPhase.Stable ? successor.ToLogged(_protocol) : earlier with { Id = successor.Id });
            }
        }

        return gone.Count > 0 ? new RemoveClassicMembers(Name, gone) : null;
    }

    /// <summary>The group as Kafka's tools show it. Only a stable group has metadata and assignments.</summary>
    public DescribeGroupsResponse.DescribedGroup Describe() => new()
    {
        GroupId = Name,
        GroupState = Phase.ToString(),
        ProtocolType = _protocolType,
        ProtocolData = Phase == CoordinatedPhase.Stable ? _protocol : "",
        Members =
        [
            .. _members.Values.Select(member => member.ToLogged(_protocol)).Select(member =>
                new DescribeGroupsResponse.DescribedGroupMember
                {
                    MemberId = member.Id,
                    GroupInstanceId = member.InstanceId,
                    ClientId = member.ClientId,
                    ClientHost = $"/{member.ClientHost}",
                    MemberMetadata = Phase == CoordinatedPhase.Stable ? member.Metadata : default,
                    MemberAssignment = Phase == CoordinatedPhase.Stable ? member.Assignment : default,
                }),
        ],
    };

    private ClassicGroup ToLogged() =>
        new(_protocolType, _protocol, _leader, true, [.. _members.Values.Select(member => member.ToLogged(_protocol))]);

    private CoordinatedMember? FindInstance(string instanceId) =>
        _members.Values.FirstOrDefault(member => member.InstanceId == instanceId);

    /// <summary>Finds who it is. A static member whose place was taken is told so, and is shut out.</summary>
    private KafkaError Identify(string id, string? instanceId, int? generation, out CoordinatedMember? member)
    {
        member = instanceId is null ? _members.GetValueOrDefault(id) : FindInstance(instanceId);
        if (member is not null && member.Id != id)
        {
            // librdkafka clears its id when its session times out, and can send a heartbeat before it joins. Fencing would be fatal.
            member = null;
            return id.Length == 0 ? KafkaError.UnknownMemberId : KafkaError.FencedInstanceId;
        }

        return member is null ? KafkaError.UnknownMemberId
            : generation is not null && generation != Generation ? KafkaError.IllegalGeneration
            : KafkaError.None;
    }

    /// <summary>A cooperative consumer keeps its positions across a rebalance, so a topic that it retains keeps its entry.</summary>
    private void TrackTopics(CoordinatedMember member)
    {
        var assigned = _protocolType == ConsumerProtocol.Type ? ConsumerProtocol.ReadPartitions(member.Assignment.Span) : null;
        Dictionary<string, LogIndex> before = member.TopicCreations;
        member.TopicCreations = [];
        foreach ((string topic, _) in assigned ?? [])
        {
            if ((before.TryGetValue(topic, out LogIndex known) ? known : _findCreation(topic)) is { } creation)
            {
                member.TopicCreations[topic] = creation;
            }
        }
    }

    /// <summary>The classic counterpart of <see cref="MemberFence.MayHoldRecreatedTopic"/>.</summary>
    private void RemoveIfTopicRecreated(string id, long nowMs)
    {
        if (_members.TryGetValue(id, out CoordinatedMember? member)
            && member.TopicCreations.Any(each => _findCreation(each.Key) > each.Value))
        {
            Remove(member, KafkaError.UnknownMemberId);
            GoOnWithout(nowMs);
        }
    }

    private void Remove(CoordinatedMember member, KafkaError error)
    {
        member.Refuse(error);
        DataBytes -= member.DataBytes;
        _members.Remove(member.Id);
    }

    /// <summary>Somebody is gone: the others share anew what there is.</summary>
    private void GoOnWithout(long nowMs)
    {
        if (_members.Count == 0)
        {
            Phase = CoordinatedPhase.Empty;
        }
        else if (Phase != CoordinatedPhase.PreparingRebalance)
        {
            Begin(nowMs);
        }

        TryComplete(nowMs);
    }
}

/// <summary>What a group is at. The names are Kafka's, and clients get them.</summary>
internal enum CoordinatedPhase
{
    /// <summary>It has no members.</summary>
    Empty,

    /// <summary>Members join, and wait for the others.</summary>
    PreparingRebalance,

    /// <summary>All are there, and wait for what the leader of the group computes.</summary>
    CompletingRebalance,

    /// <summary>Everybody knows what it has.</summary>
    Stable,
}
