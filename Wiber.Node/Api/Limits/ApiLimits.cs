using Wiber.Client.Configuration;
using Wiber.Client.Messages;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Limits;

/// <summary>The bounds of the client API.</summary>
internal static class ApiLimits
{
    /// <summary>Bytes of a request body.</summary>
    public const int BodyBytesMax = MessageBatchLimits.BatchBytesMax;

    /// <summary>Bytes of a request line. A search text of 2,000 characters takes up to 18,000 when it is percent-encoded.</summary>
    public const int RequestLineBytesMax = 32 * 1024;

    /// <summary>Headers of a request.</summary>
    public const int RequestHeadersMax = 100;

    /// <summary>Bytes of the headers of a request together.</summary>
    public const int RequestHeadersBytesMax = 32 * 1024;

    /// <summary>Messages in one answer.</summary>
    public const int MessagesMax = MessageBatchLimits.MessagesMax;

    /// <summary>Batches in one request.</summary>
    public const int BatchesMax = Node.Replica.Replica.ProposalGroupMax;

    public const int MessagesDefault = 100;

    /// <summary>Encoded bytes of the messages in one answer.</summary>
    public const int AnswerBytesMax = 8 * 1024 * 1024;

    /// <summary>Bytes of an answer that are written before the reader has to take them.</summary>
    public const int AnswerPieceBytes = 64 * 1024;

    /// <summary>Messages that a publishing connection has sent and that are not answered; then it is read no further.</summary>
    public const int PipelinedMax = 1_024;

    /// <summary>How long a long poll may wait.</summary>
    public const int WaitMsMax = 60_000;

    /// <summary>How long a linearizable read may wait for its confirmation.</summary>
    public const int ReadTimeoutMs = 5_000;

    /// <summary>
    /// How long a read waits to learn whether this node is behind its reader, who is served in any case: less than clients wait for a
    /// node.
    /// </summary>
    public const int PositionTimeoutMs = 1_000;

    /// <summary>Open connections of other nodes, with room for those that broke and have not ended yet.</summary>
    public const int PeerConnectionsMax = 256;

    /// <summary>Requests that a node passes on to the leader at a time; each has a connection of its own there.</summary>
    public const int ForwardedMax = 1_000;

    /// <summary>Bytes that the ordered reads of a node hold back together.</summary>
    public const long OrderedBytesHeldMax = 256L * 1024 * 1024;

    /// <summary>Messages that a stream takes from the log at a time.</summary>
    public const int StreamMessagesMax = 500;

    /// <summary>
    /// Encoded bytes of the messages that a stream takes from the log at a time, or one message: a slow reader holds no more than
    /// that.
    /// </summary>
    public const int StreamBytesMax = 256 * 1024;

    /// <summary>A client that takes nothing of what is written for it for this long is cut off.</summary>
    public const int StreamWriteTimeoutMs = 10_000;

    /// <summary>An idle stream says that it lives.</summary>
    public const int StreamKeepAliveMs = 15_000;
}

/// <summary>
/// How many topics, partitions and groups the cluster gets, as its configuration says: looked at by the leader before a command
/// comes into the log. Applying has bounds of its own, which no configuration can raise, as they must be the same everywhere;
/// commands that are under way at the same time may go over the configured ones together.
/// </summary>
internal sealed class ClusterLimits(LimitOptions options, MessageBroker broker)
{
    /// <summary>What there is and how much there may be, as it is named to those who watch.</summary>
    public IReadOnlyList<(string Name, long Used, long Max)> All =>
    [
        ("topics", broker.TopicCount, options.TopicsMax),
        ("partitions", broker.PartitionCount, options.PartitionsMax),
        ("groups", broker.Groups.Count, options.GroupsMax),
        .. broker.Groups.ListLimits(),
        .. broker.Transactions.ListLimits(),
        ("delayed_messages", broker.DelayedCount, DelayedDelivery.WaitingMax),
        ("schedules", broker.Schedules.Count, ScheduleTable.SchedulesMax),
        ("deleted_messages", broker.HoleCount, BrokerLimits.HolesMax),
        ("tokens", broker.Tokens.Tokens.Count, TokenState.TokensMax),
        ("waiting_readers", broker.WaiterCount, BrokerLimits.WaitersMax),
    ];

    public static bool MayCreateGroup(GroupCommand command) =>
        command is JoinGroup or ResetOffsets or CommitOffsets or CompleteRebalance or CommitClassicOffsets or UpdateKafkaMember
            or LimitQueue or DeclareQueue;

    /// <exception cref="ProblemException">The command would make more of something than there may be.</exception>
    public void Require(BrokerCommand command)
    {
        Problem? refusal = command switch
        {
            CreateTopic create when broker.FindTopic(create.Name) is null => FindRefusal(create.Config.Partitions, newTopics: 1),
            AlterTopic alter when broker.FindTopic(alter.Name) is { } topic =>
                FindRefusal(alter.Config.Partitions - topic.Partitions.Count, newTopics: 0),
            DeclareQueue declare when declare.Topics.OfType<CreateTopic>().ToArray() is var created
                && FindRefusal(created.Sum(each => each.Config.Partitions), created.Length) is { } full => full,
            GroupCommand group when MayCreateGroup(group) && IsNewGroup(group.Group) =>
                broker.Groups.Count >= options.GroupsMax ? GroupProblems.TooManyGroups(options.GroupsMax) : null,
            _ => null,
        };
        if (refusal is not null)
        {
            throw new ProblemException(refusal);
        }
    }

    private bool IsNewGroup(string group) => !broker.Groups.HasGroup(group);

    private Problem? FindRefusal(int newPartitions, int newTopics) =>
        newTopics > 0 && broker.TopicCount + newTopics > options.TopicsMax ? TopicProblems.TooManyTopics(options.TopicsMax)
        : newPartitions > 0 && broker.PartitionCount + newPartitions > options.PartitionsMax
            ? TopicProblems.TooManyPartitions(options.PartitionsMax)
        : null;
}
