using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// Answers who looks after groups: FindCoordinator, ListGroups, DescribeGroups and DeleteGroups. Groups of Wiber's consumers are shown as if
/// they were Kafka's, so that Kafka's tools have lag and members of them, too.
/// </summary>
/// <param name="groups">The groups, as this node has applied them.</param>
/// <param name="coordinator">Knows what Kafka clients are at.</param>
/// <param name="proposer">Brings changes into the log.</param>
/// <param name="findCoordinator">Returns the coordinator of all groups, or null if there is none.</param>
internal sealed class GroupsHandler(
    ConsumerGroups groups,
    GroupCoordinator coordinator,
    LogProposer proposer,
    Func<CancellationToken, ValueTask<KafkaAddress?>> findCoordinator)
{
    /// <summary>Reading, deleting and describing (bits 3, 6 and 8): what may be done with a group.</summary>
    internal const int AllOperations = (1 << 3) | (1 << 6) | (1 << 8);

    private const sbyte GroupKey = 0;
    private const sbyte TransactionKey = 1;

    /// <summary>From this version on FindCoordinator asks for several keys.</summary>
    private const short ManyKeysVersion = 4;

    public async ValueTask<FindCoordinatorResponse> FindCoordinatorAsync(FindCoordinatorRequest request, KafkaCall call)
    {
        KafkaAddress? leader = await findCoordinator(call.Ended);
        (KafkaError error, string? text) = request.KeyType is not (GroupKey or TransactionKey)
                ? (KafkaError.InvalidRequest, "Wiber does not support share groups; use a consumer group")
            : leader is null ? (KafkaError.CoordinatorNotAvailable, "the cluster has no leader; retry shortly")
            : (KafkaError.None, (string?)null);
        (int id, string host, int port) = error == KafkaError.None ? leader! : new KafkaAddress(-1, "", -1);
        ClientAction action = request.KeyType == GroupKey ? ClientAction.DescribeGroup : ClientAction.DescribeTransaction;
        short ErrorOf(string key) => (short)(call.Authorize(action, key) is not KafkaError.None and var denied ? denied : error);

        return call.Version < ManyKeysVersion
            ? new FindCoordinatorResponse
                { ErrorCode = ErrorOf(request.Key), ErrorMessage = text, NodeId = id, Host = host, Port = port }
            : new FindCoordinatorResponse
            {
                Coordinators =
                [
                    .. request.CoordinatorKeys.Select(key => new FindCoordinatorResponse.Coordinator
                    {
                        Key = key,
                        ErrorCode = ErrorOf(key),
                        ErrorMessage = text,
                        NodeId = id,
                        Host = host,
                        Port = port,
                    }),
                ],
            };
    }

    /// <summary>Tools ask every node, and put together what they get: the leader has all groups, the others none.</summary>
    public async ValueTask<ListGroupsResponse> ListAsync(ListGroupsRequest request, KafkaCall call)
    {
        if (await coordinator.EnterAsync(call.Ended) != KafkaError.None)
        {
            return new ListGroupsResponse { ErrorCode = (short)coordinator.FindListError() };
        }

        return new ListGroupsResponse
        {
            Groups =
            [
                .. from summary in groups.ListGroups().UnionBy(coordinator.ListForming(), each => each.Name)
                   where call.May(ClientAction.DescribeGroup, summary.Name)
                   let type = summary.UsesConsumerProtocol ? "consumer" : "classic"
                   let state = summary.UsesConsumerProtocol
                       ? ConsumerDescribeHandler.StateOf(summary.Phase)
                       : FindState(summary.Name, summary.Phase)
                   where IsWanted(request.StatesFilter, state) && IsWanted(request.TypesFilter, type)
                   select new ListGroupsResponse.ListedGroup
                   {
                       GroupId = summary.Name,
                       ProtocolType = summary.ProtocolType,
                       GroupState = state,
                       GroupType = type,
                   },
            ],
        };
    }

    public async ValueTask<DescribeGroupsResponse> DescribeAsync(DescribeGroupsRequest request, KafkaCall call)
    {
        KafkaError error = await coordinator.EnterAsync(call.Ended);
        DescribeGroupsResponse.DescribedGroup[] described =
        [
            .. from name in request.Groups
               let code = call.May(ClientAction.DescribeGroup, name) ? error : KafkaError.GroupAuthorizationFailed
               select code == KafkaError.None
                   ? Reserve(call, Describe(name, call.Access.Caller))
                   : new DescribeGroupsResponse.DescribedGroup { GroupId = name, ErrorCode = (short)code },
        ];
        foreach (DescribeGroupsResponse.DescribedGroup group in request.IncludeAuthorizedOperations ? described : [])
        {
            group.AuthorizedOperations = call.OperationsOn(ResourceKind.Group, group.GroupId, AllOperations);
        }

        return new DescribeGroupsResponse { Groups = described };
    }

    public async ValueTask<DeleteGroupsResponse> DeleteAsync(DeleteGroupsRequest request, KafkaCall call)
    {
        KafkaError error = await coordinator.EnterAsync(call.Ended);
        var results = new List<DeleteGroupsResponse.DeletableGroupResult>();
        foreach (string group in request.GroupsNames.Distinct())
        {
            KafkaError denied = call.Admit(group);
            KafkaError result = denied != KafkaError.None ? denied : error != KafkaError.None ? error : await DeleteAsync(group, call);
            results.Add(new DeleteGroupsResponse.DeletableGroupResult { GroupId = group, ErrorCode = (short)result });
        }

        return new DeleteGroupsResponse { Results = results };
    }

    private static DescribeGroupsResponse.DescribedGroup Reserve(KafkaCall call, DescribeGroupsResponse.DescribedGroup group)
    {
        call.Memory.ReserveResponse(
            group.Members.Count + 1,
            group.Members.Sum(member =>
                (long)member.MemberId.Length + member.ClientId.Length + member.MemberMetadata.Length + member.MemberAssignment.Length));
        return group;
    }

    /// <summary>Omits each subscription and assignment that names a topic that the caller may not see.</summary>
    private static DescribeGroupsResponse.DescribedGroup VisibleTo(Caller caller, DescribeGroupsResponse.DescribedGroup group)
    {
        bool IsHidden(string topic) => !caller.May(ClientAction.DescribeTopic, topic);

        foreach (DescribeGroupsResponse.DescribedGroupMember member
            in group.ProtocolType == ConsumerProtocol.Type ? group.Members : [])
        {
            if (ConsumerProtocol.ReadTopics(member.MemberMetadata.Span)?.Any(IsHidden) is true
                || ConsumerProtocol.ReadPartitions(member.MemberAssignment.Span)?.Any(each => IsHidden(each.Topic)) is true)
            {
                member.MemberMetadata = ConsumerProtocol.WriteTopics([]);
                member.MemberAssignment = ConsumerProtocol.WritePartitions([]);
            }
        }

        return group;
    }

    private static bool IsWanted(IReadOnlyList<string> filter, string value) =>
        filter.Count == 0 || filter.Contains(value, StringComparer.OrdinalIgnoreCase);

    /// <summary>A group of Wiber's consumers as one of Kafka's, with the assignments in their form.</summary>
    private static DescribeGroupsResponse.DescribedGroup Describe(GroupMetadata group)
    {
        ILookup<string, (string, int)> partitions = group.Partitions
            .Where(each => each.Ownership is not null)
            .ToLookup(each => each.Ownership!.Value.Owner, each => (each.Topic, each.Partition.Partition));
        return new DescribeGroupsResponse.DescribedGroup
        {
            GroupId = group.Name,
            GroupState = StateOf(group.Phase).ToString(),
            ProtocolType = group.ProtocolType,
            ProtocolData = group.Members.Count == 0 ? "" : "wiber",
            Members =
            [
                .. group.Members.Select(each => each.Member).Select(member => new DescribeGroupsResponse.DescribedGroupMember
                {
                    MemberId = member.Kafka?.Profile.Id ?? member.Name,
                    ClientId = member.Client.Length > 0 ? member.Client : member.Name,
                    ClientHost = "",
                    MemberMetadata = ConsumerProtocol.WriteTopics(member.Topics),
                    MemberAssignment = ConsumerProtocol.WritePartitions(partitions[member.Name]),
                }),
            ],
        };
    }

    private static CoordinatedPhase StateOf(GroupPhase phase) => phase switch
    {
        GroupPhase.Empty => CoordinatedPhase.Empty,
        GroupPhase.Rebalancing => CoordinatedPhase.PreparingRebalance,
        _ => CoordinatedPhase.Stable,
    };

    /// <summary>A group that no Kafka client is in may have members of Wiber.</summary>
    private string FindState(string group, GroupPhase phase) =>
        (coordinator.TryAsk(group, (running, _) => running.Phase, out CoordinatedPhase state) && state != CoordinatedPhase.Empty
            ? state
            : StateOf(phase)).ToString();

    private DescribeGroupsResponse.DescribedGroup Describe(string group, Caller caller) =>
        coordinator.TryAsk(group, (running, _) => running.Phase == CoordinatedPhase.Empty ? null : running.Describe(), out var described)
            && described is not null ? VisibleTo(caller, described)
        : groups.DescribeGroup(group) is { } found ? Describe(GroupDocuments.VisibleTo(caller, found))
        : new DescribeGroupsResponse.DescribedGroup { GroupId = group, GroupState = "Dead" };

    private async Task<KafkaError> DeleteAsync(string group, KafkaCall call)
    {
        if (coordinator.TryAsk(group, (running, _) => running.MemberCount, out int members) && members > 0)
        {
            return KafkaError.NonEmptyGroup;
        }

        try
        {
            GroupOutcome outcome = (await proposer.ProposeAsync(new DeleteGroup(group), call.Access.Caller)).Group!;
            return KafkaGroupErrors.Of(outcome.Status, KafkaError.NonEmptyGroup);
        }
        catch (ProblemException exception)
        {
            return KafkaGroupErrors.Of(exception.Problem);
        }
    }
}
