using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Kafka.Groups;

/// <summary>Validates the member and the generation or epoch in offset requests, by the rules of Kafka's coordinator.</summary>
internal sealed class MemberFence(MessageBroker broker, GroupCoordinator coordinator)
{
    /// <summary>The first version of OffsetCommit that has the error codes of KIP-848.</summary>
    private const short MemberEpochVersion = 9;

    /// <summary>
    /// Whether a KIP-848 member has partitions of a deleted topic, and subscribes to a new topic that may have replaced it. Clients
    /// track positions by topic name, so the member would skip the first messages and commit past them. Only a member that has
    /// lost its partitions discards its positions without committing them.
    /// </summary>
    public static bool MayHoldRecreatedTopic(MessageBroker broker, GroupMember member)
    {
        HashSet<string?> held = [.. member.Kafka!.Announced.Select(each => broker.FindTopicName(each.Topic))];
        return held.Contains(null) && member.Topics.Except(held).Any(topic => broker.FindCreation(topic!) > member.JoinedAt);
    }

    public CommitPermit CheckCommit(OffsetCommitRequest request, short version, bool isTransactional)
    {
        int epoch = request.GenerationIdOrMemberEpoch;

        // Before version 3, TxnOffsetCommit cannot name the member.
        if (isTransactional && epoch < 0 && request is { MemberId: "", GroupInstanceId: null })
        {
            return new CommitPermit(KafkaError.None);
        }

        bool knowsEpochs = !isTransactional && version >= MemberEpochVersion;
        if (broker.Groups.FindKafkaMember(request.GroupId, request.MemberId) is { Kafka: { } kafka } member)
        {
            KafkaError error = !isTransactional && !knowsEpochs ? KafkaError.UnsupportedVersion
                : MayHoldRecreatedTopic(broker, member) ? KafkaError.UnknownMemberId
                : epoch != kafka.Epoch && !HasKeptPartitions(kafka, request) ? KafkaError.StaleMemberEpoch
                : KafkaError.None;
            return new CommitPermit(error, request.MemberId, (int)kafka.Epoch);
        }

        // The log rejects a commit without a member if the group has members.
        return coordinator.TryAsk(
            request.GroupId, (group, nowMs) => group.CheckCommit(request, isTransactional, nowMs), out CommitPermit permit)
            ? permit
            : new CommitPermit(
                epoch < 0 ? KafkaError.None
                : broker.Groups.HasGroup(request.GroupId) ? KafkaError.UnknownMemberId
                : knowsEpochs ? KafkaError.GroupIdNotFound
                : KafkaError.IllegalGeneration);
    }

    public KafkaError CheckFetch(OffsetFetchRequest.OffsetFetchRequestGroup request) =>
        request.MemberEpoch < 0 || broker.Groups.FindClassic(request.GroupId) is not { UsesConsumerProtocol: true } ? KafkaError.None
        : broker.Groups.FindKafkaMember(request.GroupId, request.MemberId ?? "")?.Kafka is not { } member ? KafkaError.UnknownMemberId
        : member.Epoch != request.MemberEpoch ? KafkaError.StaleMemberEpoch
        : KafkaError.None;

    /// <summary>A heartbeat can overtake a commit. Its older epoch is valid if no other member has had its partitions since (KIP-1251).</summary>
    private bool HasKeptPartitions(KafkaMember member, OffsetCommitRequest request)
    {
        int epoch = request.GenerationIdOrMemberEpoch;
        HashSet<(string?, int)> kept = [.. member.KeptSince(epoch).Select(each => (broker.FindTopicName(each.Topic), each.Partition))];
        return epoch < member.Epoch && request.Topics.All(topic => topic.Partitions.All(each => kept.Contains((topic.Name, each.PartitionIndex))));
    }
}

/// <summary>
/// The result of validating a commit. Without an error, the commit counts if the log still has this member and generation.
/// </summary>
internal readonly record struct CommitPermit(KafkaError Error, string? Member = null, int Generation = -1);
