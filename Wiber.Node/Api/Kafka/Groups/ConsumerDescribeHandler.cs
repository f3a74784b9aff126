using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>
/// Serves ConsumerGroupDescribe (KIP-848). For other groups, GROUP_ID_NOT_FOUND makes clients fall back to DescribeGroups.
/// </summary>
internal sealed class ConsumerDescribeHandler(ConsumerGroups groups, GroupCoordinator coordinator)
{
    private const sbyte ConsumerMemberType = 1;

    /// <summary>Kafka's name for the state of a KIP-848 group.</summary>
    public static string StateOf(GroupPhase phase) => phase == GroupPhase.Rebalancing ? "Reconciling" : phase.ToString();

    public async ValueTask<ConsumerGroupDescribeResponse> HandleAsync(ConsumerGroupDescribeRequest request, KafkaCall call)
    {
        KafkaError error = await coordinator.EnterAsync(call.Ended);
        return new ConsumerGroupDescribeResponse { Groups = [.. request.GroupIds.Select(Find)] };

        ConsumerGroupDescribeResponse.DescribedGroup Find(string name) =>
            !call.May(ClientAction.DescribeGroup, name) ? Fail(name, KafkaError.GroupAuthorizationFailed)
            : error != KafkaError.None ? Fail(name, error)
            : groups.FindClassic(name) is { UsesConsumerProtocol: true } && groups.DescribeGroup(name) is { } group
                ? Describe(GroupDocuments.VisibleTo(call.Access.Caller, group), request.IncludeAuthorizedOperations, call)
            : Fail(name, KafkaError.GroupIdNotFound);
    }

    private static ConsumerGroupDescribeResponse.DescribedGroup Fail(string name, KafkaError error) =>
        new() { GroupId = name, ErrorCode = (short)error };

    private static ConsumerGroupDescribeResponse.DescribedGroup Describe(GroupMetadata group, bool includesOperations, KafkaCall call)
    {
        GroupMember[] members = [.. group.Members.Select(each => each.Member).Where(member => member.Kafka is not null)];
        ILookup<string?, GroupPartitionDescription> byOwner = group.Partitions.ToLookup(each => each.Ownership?.Owner);
        ILookup<string?, GroupPartitionDescription> byTarget = group.Partitions.ToLookup(each => each.Ownership?.Target);
        call.Memory.ReserveResponse(
            1 + members.Length + group.Partitions.Count,
            members.Sum(member => member.Kafka!.Encode().LongLength + (2L * member.Topics.Sum(topic => topic.Length))));
        return new ConsumerGroupDescribeResponse.DescribedGroup
        {
            GroupId = group.Name,
            GroupState = StateOf(group.Phase),
            GroupEpoch = (int)group.Generation,
            AssignmentEpoch = (int)group.Generation,
            AssignorName = RangeAssignor.IsPreferred(members) ? RangeAssignor.Name : KafkaProfile.UniformAssignor,
            Members = [.. members.Select(member => Describe(member, byOwner[member.Name], byTarget[member.Name]))],
            AuthorizedOperations =
                includesOperations ? call.OperationsOn(ResourceKind.Group, group.Name, GroupsHandler.AllOperations) : int.MinValue,
        };
    }

    private static ConsumerGroupDescribeResponse.Member Describe(
        GroupMember member, IEnumerable<GroupPartitionDescription> owned, IEnumerable<GroupPartitionDescription> target)
    {
        KafkaProfile profile = member.Kafka!.Profile;
        return new ConsumerGroupDescribeResponse.Member
        {
            MemberId = profile.Id,
            InstanceId = NullIfEmpty(profile.InstanceId),
            RackId = NullIfEmpty(profile.RackId),
            MemberEpoch = (int)member.Kafka.Epoch,
            ClientId = profile.ClientId,
            ClientHost = $"/{profile.ClientHost}",

            // The member's topics are already limited to the visible ones.
            SubscribedTopicNames = [.. profile.TopicNames.Intersect(member.Topics)],
            SubscribedTopicRegex = NullIfEmpty(profile.Pattern),
            Assignment = ToAssignment(owned),
            TargetAssignment = ToAssignment(target),
            MemberType = ConsumerMemberType,
        };
    }

    private static ConsumerGroupDescribeResponse.Assignment ToAssignment(IEnumerable<GroupPartitionDescription> partitions) => new()
    {
        TopicPartitions =
        [
            .. partitions.GroupBy(each => each.Partition.Topic).Select(topic => new ConsumerGroupDescribeResponse.TopicPartitions
            {
                TopicId = KafkaCluster.TopicId(topic.Key),
                TopicName = topic.First().Topic,
                Partitions = [.. topic.Select(each => each.Partition.Partition)],
            }),
        ],
    };

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;
}
