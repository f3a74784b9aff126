using System.Text.Json;
using Wiber.Admin.Queues;
using Wiber.Client.Consuming.Queues;
using Wiber.Gateway.Live.Feeds;

namespace Wiber.Gateway.Live.Documents;

/// <summary>Who is connected to the nodes.</summary>
/// <param name="Nodes">Each node's clients.</param>
/// <param name="Tokens">Those that were given tokens; null if the cluster has none, or there is a problem with them.</param>
/// <param name="TokensProblem">Why the tokens are not known.</param>
internal sealed record ClientsFrame(
    IReadOnlyList<NodeClients> Nodes, IReadOnlyList<TokenHolder>? Tokens, string? TokensProblem)
{
    public string Type => "clients";
}

/// <summary>The clients of a node.</summary>
/// <param name="Node">Its id.</param>
/// <param name="Count">How many there are.</param>
/// <param name="Clients">Those that connected last, the newest first.</param>
/// <param name="Problem">Why they are not known, to be read behind the node's id; else null.</param>
internal sealed record NodeClients(string Node, int Count, IReadOnlyList<ConnectedClient> Clients, string? Problem);

/// <summary>Who has a token.</summary>
internal sealed record TokenHolder(string Name, string Role);

/// <summary>The messages that were stored last, of all topics, the newest first; and whether the token may not read some.</summary>
internal sealed record DeliveriesFrame(IReadOnlyList<MessageHead> Messages, bool HasForbidden)
{
    public string Type => "deliveries";
}

/// <summary>A feed has nothing to show now; its next frame takes this back.</summary>
/// <param name="Feed">Its name.</param>
/// <param name="Detail">Why, as a sentence.</param>
internal sealed record FailureFrame(string Feed, string Detail)
{
    public string Type => "failure";

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, GatewayJsonContext.Default.FailureFrame);
}

/// <summary>The consumer groups.</summary>
/// <param name="Groups">The first of them by name.</param>
/// <param name="Count">How many there are.</param>
internal sealed record GroupsFrame(IReadOnlyList<GroupHead> Groups, int Count)
{
    public string Type => "groups";
}

/// <summary>A consumer group as lists show it.</summary>
/// <param name="Group">Its name.</param>
/// <param name="Kind"><c>wiber</c>, <c>queue</c> or <c>kafka</c>.</param>
/// <param name="State">As nodes tell it.</param>
/// <param name="MemberCount">How many members it has.</param>
/// <param name="Lag">Messages that are not done.</param>
/// <param name="Topics">What it consumes, with the lag of each.</param>
internal sealed record GroupHead(
    string Group, string Kind, string State, int MemberCount, long Lag, IReadOnlyList<GroupTopic> Topics)
{
    public bool Paused { get; init; }

    /// <summary>Null unless the group is a queue.</summary>
    public QueueJobs? Jobs { get; init; }

    /// <inheritdoc cref="GroupDescription.DisplayState"/>
    public string? Status { get; init; }

    /// <summary>A queue's jobs by their <see cref="QueueJob.State"/>; null for other groups.</summary>
    public IReadOnlyDictionary<string, long>? Counts { get; init; }

    public static GroupHead Of(GroupDescription group) => new(
        group.Group,
        group.Kind ?? "wiber",
        group.State,
        group.Members.Count,
        group.Lag,
        [.. group.Partitions.GroupBy(partition => partition.Topic)
            .Select(topic => new GroupTopic(topic.Key, topic.Sum(partition => partition.Lag)))])
    {
        Paused = group.Paused,
        Jobs = group.Jobs,
        Status = group.DisplayState,
        Counts = QueueSummary.Of(group) is not { } queue ? null : new Dictionary<string, long>
        {
            ["waiting"] = queue.Waiting,
            ["running"] = queue.Running,
            ["retrying"] = queue.Retrying,
            ["postponed"] = queue.Postponed,
            ["dead"] = queue.Dead,
            ["done"] = queue.Done,
            ["cancelled"] = queue.Jobs.Cancelled,
            ["expired"] = queue.Jobs.Expired,
        },
    };
}

/// <summary>The response to <c>GET /live/groups/{group}</c>.</summary>
internal sealed record GroupView(GroupHead Head, GroupDescription Group)
{
    /// <summary>The display name of each member.</summary>
    public IReadOnlyDictionary<string, string> WorkerNames => Group.Members.ToDictionary(each => each.Member, each => Group.NameOf(each.Member));
}

/// <summary>How far a group is behind in a topic.</summary>
internal sealed record GroupTopic(string Topic, long Lag);

/// <summary>The answer to <c>GET /cluster/groups/{group}/lag</c>: pairs of a time, in milliseconds since 1970, and the lag.</summary>
internal sealed record LagAnswer(IReadOnlyList<long[]> Points);

/// <summary>The points of the charts from before a page came.</summary>
internal sealed record HistoryFrame(IReadOnlyList<ClusterPoint> Points)
{
    public string Type => "history";
}

/// <summary>The next lines of a followed job. The last frame follows its end.</summary>
internal sealed record JobLinesFrame(string Id, IReadOnlyList<JobLine> Lines, bool IsLast)
{
    public string Type => "job-lines";
}

/// <summary>Lines of a log.</summary>
internal sealed record LogFrame(string Id, IReadOnlyList<string> Lines)
{
    public string Type => "log";

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, GatewayJsonContext.Default.LogFrame);
}

/// <summary>Messages of a topic that is followed.</summary>
internal sealed record MessagesFrame(string Id, IReadOnlyList<MessageHead> Messages)
{
    public string Type => "messages";

    /// <summary>How many came before these that the page is not sent, see <see cref="LiveCommand.IsThinned"/>.</summary>
    public int LeftOut { get; init; }

    /// <summary>The last of those in each partition: following goes on behind them too.</summary>
    public IReadOnlyList<MessagePlace> LeftOutEnds { get; init; } = [];

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, GatewayJsonContext.Default.MessagesFrame);
}

/// <summary>Where a message is within its topic.</summary>
internal sealed record MessagePlace(int Partition, long Offset);

/// <summary>Something to tell the user of a page.</summary>
/// <param name="Id">What it is about, as the page named it; null for the page itself.</param>
/// <param name="Detail">A sentence.</param>
internal sealed record NoticeFrame(string? Id, string Detail)
{
    public string Type => "notice";

    /// <summary>Whether what it is about goes on no more.</summary>
    public bool HasEnded { get; init; }

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, GatewayJsonContext.Default.NoticeFrame);
}

/// <summary>What the nodes that answer hold back for reads in the order of timestamps.</summary>
internal sealed record OrderingFrame(IReadOnlyList<OrderingStatus> Nodes)
{
    public string Type => "ordering";
}

/// <summary>What nodes said to each other since the last frame, or of late in the first.</summary>
internal sealed record PeerMessagesFrame(IReadOnlyList<RecordedMessages> Nodes)
{
    public string Type => "peer-messages";
}

/// <summary>What one node recorded of the messages between it and others.</summary>
internal sealed record RecordedMessages(string Node, IReadOnlyList<PeerMessage> Messages);

/// <summary>The cluster at one moment.</summary>
internal sealed record StateFrame
{
    public string Type => "state";

    /// <inheritdoc cref="Hosting.GatewayContext.LimitedToken"/>
    public string? LimitedToken { get; init; }

    public string? Cluster { get; init; }

    /// <summary>Id of the node that calls itself leader, of the highest term if several do; null if none does.</summary>
    public string? Leader { get; init; }

    /// <summary>The leader's term; without a leader the highest term of any node.</summary>
    public long? Term { get; init; }

    public required MarginView Margin { get; init; }

    public required IReadOnlyList<NodeView> Nodes { get; init; }

    /// <summary>The same as a point of the charts.</summary>
    public required ClusterPoint Point { get; init; }
}

/// <summary>The clocks of the nodes that answer.</summary>
internal sealed record TimeFrame(IReadOnlyList<NodeTime> Nodes)
{
    public string Type => "time";

    /// <summary>How far each node's wall clock is ahead of cluster time, in the order of the nodes.</summary>
    public IReadOnlyList<long> WallAheadUs => [.. Nodes.Select(node => node.WallAheadUs)];
}

/// <summary>The topics.</summary>
/// <param name="Topics">The first of them by name.</param>
/// <param name="Count">How many there are.</param>
/// <param name="OwnedCount">How many of those belong to queues.</param>
internal sealed record TopicsFrame(IReadOnlyList<TopicHead> Topics, int Count, int OwnedCount)
{
    public string Type => "topics";
}

/// <summary>A topic as lists show it.</summary>
internal sealed record TopicHead
{
    public required string Topic { get; init; }

    /// <summary>How many it has.</summary>
    public required int Partitions { get; init; }

    /// <summary>Messages that can be read.</summary>
    public required long MessageCount { get; init; }

    /// <summary>Messages that were ever stored, in all partitions.</summary>
    public required long EndOffset { get; init; }

    /// <summary>What its messages take in the log; null from older nodes.</summary>
    public required long? Bytes { get; init; }

    /// <inheritdoc cref="TopicDescription.LiveBytes"/>
    public long? LiveBytes { get; init; }

    /// <inheritdoc cref="TopicDescription.DiskBytes"/>
    public long? DiskBytes { get; init; }

    /// <inheritdoc cref="TopicDescription.ReclaimableBytes"/>
    public long? ReclaimableBytes { get; init; }

    /// <summary>Messages a second, of late; null if that is not known yet.</summary>
    public required double? Rate { get; init; }

    public required long RetentionMs { get; init; }

    public required long RetentionBytes { get; init; }

    public required long RetentionMessages { get; init; }

    /// <summary>Null from older nodes.</summary>
    public string? CleanupPolicy { get; init; }

    public bool DeleteFinished { get; init; }

    /// <summary>The queue that the topic belongs to, or null.</summary>
    public string? Queue { get; init; }

    public static TopicHead Of(WatchedTopic watched, OwnTopics own) => new()
    {
        Queue = own.FindQueue(watched.Topic.Topic),
        Topic = watched.Topic.Topic,
        Partitions = watched.Topic.Partitions.Count,
        MessageCount = watched.Topic.MessageCount,
        EndOffset = watched.EndOffset,
        Bytes = watched.Topic.Bytes,
        LiveBytes = watched.Topic.LiveBytes,
        DiskBytes = watched.Topic.DiskBytes,
        ReclaimableBytes = watched.Topic.ReclaimableBytes,
        Rate = watched.Rate,
        RetentionMs = watched.Topic.RetentionMs,
        RetentionBytes = watched.Topic.RetentionBytes,
        RetentionMessages = watched.Topic.RetentionMessages,
        CleanupPolicy = watched.Topic.CleanupPolicy,
        DeleteFinished = watched.Topic.DeleteFinished,
    };
}
