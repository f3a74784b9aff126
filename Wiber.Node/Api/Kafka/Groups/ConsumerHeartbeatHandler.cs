using System.Runtime.CompilerServices;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// Serves ConsumerGroupHeartbeat (KIP-848). Its consumers are members of Wiber's own groups, so their assignments are replicated
/// and <see cref="GroupSessions"/> expires them.
/// </summary>
internal sealed class ConsumerHeartbeatHandler(
    ClusterConfig clusterConfig, MessageBroker broker, LogProposer proposer, GroupSessions sessions, GroupCoordinator coordinator,
    ILogger logger)
{
    /// <summary>Kafka's default for <c>group.consumer.session.timeout.ms</c>.</summary>
    private const int SessionTimeoutMs = 45_000;

    /// <summary>Kafka's default. It must not be short, because librdkafka also uses it as the request timeout.</summary>
    private const int IntervalMs = 5_000;

    private const int HeartbeatsPerSessionMin = 3;
    private const int WaitLogIntervalMs = 60_000;

    /// <summary>One heartbeat may have been in flight when its sender crashed.</summary>
    private const int HeartbeatsOfLiveHolder = 2;

    private readonly TopicPatterns _patterns = new(broker);

    // A member that makes progress gets a new list of announced partitions, which discards its deadline.
    private readonly ConditionalWeakTable<object, StrongBox<long>> _revocationDeadlinesMs = [];

    // By the profile of the member that holds the instance id.
    private readonly ConditionalWeakTable<KafkaProfile, Successor> _successors = [];

    private long _waitLogDueMs;

    private ConsumerGroups Groups => broker.Groups;

    public async ValueTask<ConsumerGroupHeartbeatResponse> HandleAsync(ConsumerGroupHeartbeatRequest request, KafkaCall call)
    {
        try
        {
            call.Require(request.GroupId);
            ConsumerHeartbeat.Validate(request, call);
            if (await coordinator.EnterAsync(call.Ended) is not KafkaError.None and var error)
            {
                return new ConsumerGroupHeartbeatResponse { ErrorCode = (short)error };
            }

            return await UpdateAsync(request, call);
        }
        catch (KafkaException exception)
        {
            return Fail(call, exception.Error, exception.Message);
        }
        catch (ProblemException exception)
        {
            // Java treats a timeout as fatal. After a coordinator error, clients send a full heartbeat, which is safe to repeat.
            // librdkafka would retry a policy violation silently.
            KafkaError error = exception.Problem.Code == WiberErrorCodes.QuotaExceeded
                ? KafkaError.GroupMaxSizeReached
                : KafkaGroupErrors.Of(exception.Problem);
            return Fail(
                call, error == KafkaError.RequestTimedOut ? KafkaError.CoordinatorNotAvailable : error, exception.Problem.Detail);
        }
    }

    private static ConsumerGroupHeartbeatResponse Fail(KafkaCall call, KafkaError error, string message) =>
        new() { ErrorCode = (short)error, ErrorMessage = call.ErrorMessage(message) };

    private static KafkaException Reject(GroupStatus status, string group) => status switch
    {
        GroupStatus.UnknownMember =>
            new(KafkaError.UnknownMemberId, $"the consumer is not a member of group \"{group}\"; join again"),
        GroupStatus.StaleEpoch =>
            new(KafkaError.FencedMemberEpoch, "the member epoch is not current; release all partitions and join again"),
        GroupStatus.Fenced => new(KafkaError.FencedInstanceId, "the group.instance.id belongs to a different member id"),

        // Clients retry this error, so a consumer can restart after a crash, and a rolling restart can change the protocol.
        GroupStatus.InstanceInUse => new(
            KafkaError.CoordinatorLoadInProgress,
            $"a member of group \"{group}\" has this group.instance.id; this consumer joins when that member's session has expired"),
        GroupStatus.GroupActive => new(
            KafkaError.CoordinatorLoadInProgress,
            $"group \"{group}\" has classic members; this consumer joins when they have left"),
        GroupStatus.OtherKind => new(
            KafkaError.InconsistentGroupProtocol, $"group \"{group}\" is paused or in use by Wiber consumers; use another group"),
        _ => new(KafkaError.GroupMaxSizeReached, GroupProblems.Of(status, group).Detail),
    };

    private static ConsumerGroupHeartbeatResponse Respond(
        ConsumerGroupHeartbeatRequest request, KafkaAssignment assignment, KafkaCall call)
    {
        var response = new ConsumerGroupHeartbeatResponse
        {
            MemberId = assignment.Kafka.Profile.Id,
            MemberEpoch = (int)assignment.Kafka.Epoch,
            HeartbeatIntervalMs = Math.Clamp(assignment.Member.SessionTimeoutMs / HeartbeatsPerSessionMin, 1, IntervalMs),
        };
        bool isFullRequest = request is { RebalanceTimeoutMs: >= 0, TopicPartitions: not null };
        bool isNewEpoch = response.MemberEpoch != request.MemberEpoch;
        if (response.MemberEpoch > 0 && (isFullRequest || assignment.Member.IsReconciling || isNewEpoch))
        {
            // Another entry may already have revoked a partition of the new epoch. A client releases only what it was sent, so the
            // revocation waits for the next heartbeat.
            IReadOnlyList<TopicPartition> partitions = isNewEpoch ? assignment.Kafka.Announced : assignment.Partitions;
            ILookup<int, int> topics = partitions.ToLookup(each => each.Topic, each => each.Partition);
            call.Memory.ReserveResponse(topics.Count, partitions.Count * sizeof(int));
            response.Assignment = new()
            {
                TopicPartitions =
                [
                    .. topics.Select(topic => new ConsumerGroupHeartbeatResponse.TopicPartitions
                    {
                        TopicId = KafkaCluster.TopicId(topic.Key),
                        Partitions = [.. topic],
                    }),
                ],
            };
        }

        return response;
    }

    private async Task<ConsumerGroupHeartbeatResponse> UpdateAsync(ConsumerGroupHeartbeatRequest request, KafkaCall call)
    {
        string group = request.GroupId;
        GroupMember? member = request.MemberEpoch == KafkaMember.JoinEpoch ? null : Identify(request);
        if (request.MemberEpoch == KafkaMember.LeaveEpoch)
        {
            await RemoveAsync(group, member!, call);
            return new ConsumerGroupHeartbeatResponse { MemberId = request.MemberId, MemberEpoch = request.MemberEpoch };
        }

        if (request.MemberEpoch > KafkaMember.JoinEpoch && MemberFence.MayHoldRecreatedTopic(broker, member!))
        {
            return Fail(call, KafkaError.FencedMemberEpoch, "an assigned topic was deleted; release all partitions and join again");
        }

        UpdateKafkaMember command = ToCommand(request, member, call);
        HeartbeatPreview preview = Groups.Preview(command);
        if (preview.Problem == GroupStatus.InstanceInUse && IsHolderAlive(request))
        {
            return Fail(call, KafkaError.UnreleasedInstanceId, "a running consumer has this group.instance.id; close it, or use another id");
        }

        if (preview.Problem is { } problem)
        {
            throw LogIfWaiting(Reject(problem, group));
        }

        if (member is not null && _successors.TryGetValue(member.Kafka!.Profile, out Successor? successor))
        {
            successor.HolderHeartbeats++;
        }

        sessions.NoteHeard(group, command.Profile.MemberName);
        if (preview.IsChange
            && (await proposer.ProposeAsync(command, call.Access.Caller)).Group!.Status
                is not GroupStatus.Joined and var status)
        {
            throw Reject(status, group);
        }

        KafkaAssignment assignment =
            Groups.FindKafkaAssignment(group, command.Profile.Id) ?? throw Reject(GroupStatus.UnknownMember, group);
        if (assignment.IsRevoking && IsOverdue(assignment.Kafka))
        {
            await RemoveAsync(group, assignment.Member, call);
            return Fail(
                call, KafkaError.UnknownMemberId, "the consumer did not release revoked partitions within max.poll.interval.ms");
        }

        return Respond(request, assignment, call);
    }

    private GroupMember Identify(ConsumerGroupHeartbeatRequest request) =>
        Groups.FindKafkaMember(request.GroupId, request.MemberId, request.InstanceId) is not { } member
            ? throw Reject(GroupStatus.UnknownMember, request.GroupId)
        : member.Kafka!.Profile.Id != request.MemberId ? throw Reject(GroupStatus.Fenced, request.GroupId)
        : member;

    private UpdateKafkaMember ToCommand(ConsumerGroupHeartbeatRequest request, GroupMember? member, KafkaCall call)
    {
        if (request.MemberEpoch == KafkaMember.AwayEpoch)
        {
            // Java closes with an empty subscription, which must not move the partitions.
            return new UpdateKafkaMember(
                request.GroupId, member!.Kafka!.Profile, request.MemberEpoch, member.SessionTimeoutMs, member.Topics,
                Owned: null);
        }

        KafkaProfile profile = ConsumerHeartbeat.Merge(member?.Kafka!.Profile, request, call.Client);
        IReadOnlyList<string> topics = _patterns.Resolve(profile, call.Access.Caller);

        // As in Kafka, the first member gets its named topics first, and the matches of its pattern with the next heartbeat.
        bool defersMatches =
            member is null && profile.TopicNames.Count > 0 && Groups.FindClassic(request.GroupId) is not { IsTaken: true };
        return new UpdateKafkaMember(
            request.GroupId,
            profile,
            request.MemberEpoch,
            Math.Clamp(
                SessionTimeoutMs, clusterConfig.Limits.KafkaSessionTimeoutMsMin, clusterConfig.Limits.KafkaSessionTimeoutMsMax),
            defersMatches ? profile.TopicNames : topics,
            request.TopicPartitions is not { } owned ? null :
            [
                .. from topic in owned
                   let number = KafkaCluster.TopicNumber(topic.TopicId)
                   where number is not null && broker.FindTopicName(number.Value) is not null
                   from partition in topic.Partitions
                   select new TopicPartition(number!.Value, partition),
            ]);
    }

    /// <summary>
    /// Whether the member with a join's instance id has sent heartbeats since that consumer first tried to join. Otherwise it may be
    /// the same consumer before a crash, or before a failover that lost its last heartbeat.
    /// </summary>
    private bool IsHolderAlive(ConsumerGroupHeartbeatRequest request)
    {
        if (Groups.FindKafkaMember(request.GroupId, request.MemberId, request.InstanceId)?.Kafka is not { } holder)
        {
            return false;
        }

        if (!_successors.TryGetValue(holder.Profile, out Successor? successor) || successor.MemberId != request.MemberId)
        {
            successor = new Successor(request.MemberId);
            _successors.AddOrUpdate(holder.Profile, successor);
        }

        return successor.HolderHeartbeats >= HeartbeatsOfLiveHolder;
    }

    /// <summary>librdkafka retries such a join without reporting it.</summary>
    private KafkaException LogIfWaiting(KafkaException rejection)
    {
        if (rejection.Error == KafkaError.CoordinatorLoadInProgress && Environment.TickCount64 >= Volatile.Read(ref _waitLogDueMs))
        {
            Volatile.Write(ref _waitLogDueMs, Environment.TickCount64 + WaitLogIntervalMs);
            logger.LogWarning("GROUP -> a KIP-848 consumer waits: {Reason}", rejection.Message);
        }

        return rejection;
    }

    private bool IsOverdue(KafkaMember member)
    {
        long nowMs = Environment.TickCount64;
        long deadlineMs = nowMs + member.Profile.RebalanceTimeoutMs;
        return nowMs > _revocationDeadlinesMs.GetValue(member.Announced, _ => new(deadlineMs)).Value;
    }

    private Task<ApplyOutcome> RemoveAsync(string group, GroupMember member, KafkaCall call) =>
        proposer.ProposeAsync(new LeaveGroup(group, member.Name, member.JoinedAt, LeaveReason.Left), call.Access.Caller);

    private sealed record Successor(string MemberId)
    {
        public int HolderHeartbeats { get; set; }
    }
}
