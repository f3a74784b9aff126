using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// Answers members of groups: JoinGroup, SyncGroup, Heartbeat and LeaveGroup. A join may wait for minutes, for the others.
/// </summary>
internal sealed class MembershipHandler(GroupCoordinator coordinator, LimitOptions limits)
{
    private const int InstanceIdBytesMax = 249;
    private const int ProtocolNameBytesMax = 249;

    /// <summary>The assignors that a member may offer. The leader keeps them in memory; clients offer up to five.</summary>
    private const int ProtocolsMax = 32;

    /// <summary>From this version on LeaveGroup names several members.</summary>
    private const short LeaveManyVersion = 3;

    /// <summary>Makes the check of the member quota and the join one step.</summary>
    private readonly Lock _joining = new();

    public async ValueTask<JoinGroupResponse> JoinAsync(JoinGroupRequest request, KafkaCall call)
    {
        KafkaError error = await EnterAsync(call, request.GroupId, FindProblem(request));
        error = error == KafkaError.None && !coordinator.HasRoom(request, limits.GroupsMax) ? KafkaError.GroupMaxSizeReached : error;
        Task<JoinGroupResponse> answer;
        lock (_joining)
        {
            if (error == KafkaError.None)
            {
                coordinator.TryAsk(request.GroupId, (group, _) => group.HasMember(request), out bool isMember);
                error = call.ChargeGroup(request.GroupId, addsMember: !isMember, coordinator.ListUnlogged());
            }

            if (error != KafkaError.None)
            {
                return CoordinatedGroup.RefuseJoin(request.MemberId, error);
            }

            answer = coordinator.Join(request, call.Version, call.Client);
        }

        try
        {
            JoinGroupResponse response = await answer.WaitAsync(call.Ended);
            if (request.GroupInstanceId is not null && response.ErrorCode == (short)KafkaError.None)
            {
                error = await coordinator.CommitIdAsync(request.GroupId, response.MemberId, call.Ended);
            }

            return error == KafkaError.None ? response : CoordinatedGroup.RefuseJoin(request.MemberId, error);
        }
        catch (OperationCanceledException) when (call.Ended.IsCancellationRequested)
        {
            coordinator.TryAsk(request.GroupId, (group, nowMs) => group.AbandonJoin(answer, nowMs), out _);
            throw;
        }
    }

    public async ValueTask<SyncGroupResponse> SyncAsync(SyncGroupRequest request, KafkaCall call)
    {
        KafkaError error = await EnterAsync(call, request.GroupId);
        if (error != KafkaError.None)
        {
            return CoordinatedGroup.RefuseSync(error);
        }

        if (!coordinator.TryAsk<Task<SyncGroupResponse>>(
            request.GroupId, (group, nowMs) => group.Sync(request, nowMs), out Task<SyncGroupResponse>? answer))
        {
            return CoordinatedGroup.RefuseSync(KafkaError.UnknownMemberId);
        }

        try
        {
            await coordinator.WriteAsync(request.GroupId);
            return await answer.WaitAsync(call.Ended);
        }
        catch (OperationCanceledException) when (call.Ended.IsCancellationRequested)
        {
            coordinator.TryAsk(request.GroupId, (group, nowMs) => group.AbandonSync(answer, nowMs), out _);
            throw;
        }
    }

    public async ValueTask<HeartbeatResponse> BeatAsync(HeartbeatRequest request, KafkaCall call)
    {
        KafkaError error = await EnterAsync(call, request.GroupId);
        if (error == KafkaError.None
            && !coordinator.TryAsk(request.GroupId, (group, nowMs) => group.Beat(request, nowMs), out error))
        {
            error = KafkaError.UnknownMemberId;
        }

        return new HeartbeatResponse { ErrorCode = (short)error };
    }

    public async ValueTask<LeaveGroupResponse> LeaveAsync(LeaveGroupRequest request, KafkaCall call)
    {
        KafkaError error = await EnterAsync(call, request.GroupId);
        if (error != KafkaError.None)
        {
            return new LeaveGroupResponse { ErrorCode = (short)error };
        }

        if (call.Version < LeaveManyVersion)
        {
            return new LeaveGroupResponse { ErrorCode = (short)await coordinator.LeaveAsync(request.GroupId, request.MemberId, null) };
        }

        var members = new List<LeaveGroupResponse.MemberResponse>();
        foreach (LeaveGroupRequest.MemberIdentity member in request.Members)
        {
            error = await coordinator.LeaveAsync(request.GroupId, member.MemberId, member.GroupInstanceId);
            members.Add(new() { MemberId = member.MemberId, GroupInstanceId = member.GroupInstanceId, ErrorCode = (short)error });
        }

        return new LeaveGroupResponse { Members = members };
    }

    private KafkaError? FindProblem(JoinGroupRequest request) =>
        request.SessionTimeoutMs < limits.KafkaSessionTimeoutMsMin || request.SessionTimeoutMs > limits.KafkaSessionTimeoutMsMax
            ? KafkaError.InvalidSessionTimeout
        : request.GroupInstanceId is { } instance && !IsName(instance, InstanceIdBytesMax) ? KafkaError.InvalidRequest
        : request.Protocols.Count > ProtocolsMax ? KafkaError.InvalidRequest
        : !request.Protocols.All(protocol => IsName(protocol.Name, ProtocolNameBytesMax)) ? KafkaError.InvalidRequest
        : !FieldWriter.IsText(request.ProtocolType, ProtocolNameBytesMax) ? KafkaError.InvalidRequest
        : null;

    private static bool IsName(string text, int bytesMax) => text.Length > 0 && FieldWriter.IsText(text, bytesMax);

    private ValueTask<KafkaError> EnterAsync(KafkaCall call, string group, KafkaError? invalid = null) =>
        call.Admit(group) is not KafkaError.None and var denied ? new(denied)
        : invalid is { } error ? new(error)
        : coordinator.EnterAsync(call.Ended);
}
