using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Tells clients the nodes, the topics and who leads them. A node responds from its own state, but catches up before it omits a topic.
/// A missing topic is created if both the client and the cluster's configuration allow that.
/// </summary>
internal sealed class MetadataHandler(
    ClusterConfig clusterConfig, LiveSettings settings, MessageBroker broker, ReplicaLoop loop, Applier applier, LeaderForwarder forwarder,
    AdmissionControl admission, KafkaCluster cluster, TopicResolver resolver, ILogger logger)
{
    /// <summary>The operations on a topic: read, write, create, delete, alter, describe, and both on configs.</summary>
    private const int TopicOperations = 3576;

    private const int ClusterOperations = 8096;

    private const int LimitLogIntervalMs = 60_000;

    /// <summary>Tools probe for these topics, and would take an empty one for Kafka's own.</summary>
    private static readonly string[] InternalTopics =
        ["__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"];

    private long _limitLogDueMs;

    public async ValueTask<MetadataResponse> AnswerAsync(MetadataRequest request, KafkaCall call)
    {
        // The lowest version has no null, and asks for all by an empty list.
        bool wantsAll = request.Topics is null || (call.Version == 0 && request.Topics.Count == 0);
        bool mayOmit = wantsAll || request.Topics!.Any(asked => IsMissing(asked, call));
        bool isComplete = !mayOmit || await cluster.TryCatchUpAsync(call.Ended);

        // The first attempt fails if the leader is lost, so it precedes the wait for a new one.
        KafkaReferral? referral = await cluster.WaitForLeaderAsync(KafkaEviction.CanRefer(call.Version), call.Ended);
        isComplete = isComplete || (referral is null && await cluster.TryCatchUpAsync(call.Ended));
        var topics = new List<MetadataResponse.MetadataResponseTopic>();
        KafkaLeader leader = referral is null ? cluster.Leader : cluster.Leader with { NodeId = referral.Leader.NodeId };
        if (wantsAll)
        {
            // The response has no error code for an incomplete list, and a consumer would unsubscribe from the omitted topics.
            // A client that needs a referral gets it with a stale list, because it would reconnect to this node.
            if (!isComplete && (HasNoState() || (referral is null && IsBehind())))
            {
                throw new ProblemException(Problem.NotReady("this node is catching up, and cannot list the topics yet"));
            }

            topics.AddRange(broker.ListTopics()
                .Where(topic => call.May(ClientAction.DescribeTopic, topic.Name))
                .Select(topic => Describe(topic, leader)));
        }
        else
        {
            // As in Kafka, a topic that is named twice is described once.
            foreach (MetadataRequest.MetadataRequestTopic asked
                in request.Topics!.DistinctBy(topic => (topic.Name, topic.Name is null or "" ? topic.TopicId : Guid.Empty)))
            {
                topics.Add(await FindAsync(asked, request, leader, isComplete, call));
            }
        }

        IReadOnlyList<KafkaAddress> nodes = referral?.Brokers ?? cluster.Brokers;
        return new MetadataResponse
        {
            Brokers =
            [
                .. nodes.Select(each => new MetadataResponse.MetadataResponseBroker
                {
                    NodeId = each.NodeId, Host = each.Host, Port = each.Port,
                }),
            ],
            ClusterId = clusterConfig.Name,
            ControllerId = leader.NodeId,
            Topics = topics,
            ClusterAuthorizedOperations = request.IncludeClusterAuthorizedOperations ? OperationsOnCluster(call) : int.MinValue,
        };

        MetadataResponse.MetadataResponseTopic Describe(TopicMetadata topic, KafkaLeader led) =>
            Write(call, topic, led, request.IncludeTopicAuthorizedOperations);
    }

    /// <summary>The nodes alone.</summary>
    public ValueTask<DescribeClusterResponse> DescribeAsync(DescribeClusterRequest request, KafkaCall call) =>
        new(new DescribeClusterResponse
        {
            ClusterId = clusterConfig.Name,
            ControllerId = cluster.Leader.NodeId,
            Brokers =
            [
                .. cluster.Brokers.Select(each => new DescribeClusterResponse.DescribeClusterBroker
                {
                    BrokerId = each.NodeId, Host = each.Host, Port = each.Port,
                }),
            ],
            ClusterAuthorizedOperations = request.IncludeClusterAuthorizedOperations ? OperationsOnCluster(call) : int.MinValue,
        });

    private static int OperationsOnCluster(KafkaCall call) =>
        call.OperationsOn(ResourceKind.Cluster, AccessRule.Wildcard, ClusterOperations);

    private bool HasNoState() => applier.AppliedIndex == default || loop.Status.AwaitsSnapshot;

    private bool IsBehind() => applier.AppliedIndex < loop.Status.KnownCommitIndex;

    private bool IsMissing(MetadataRequest.MetadataRequestTopic asked, KafkaCall call) =>
        FindName(asked) is not { } name || (call.May(ClientAction.DescribeTopic, name) && broker.FindConfig(name) is null);

    /// <summary>The Java client sends an empty name with an id.</summary>
    private string? FindName(MetadataRequest.MetadataRequestTopic asked) =>
        asked.Name is null || (asked.Name.Length == 0 && asked.TopicId != Guid.Empty) ? cluster.FindTopic(asked.TopicId) : asked.Name;

    private async ValueTask<MetadataResponse.MetadataResponseTopic> FindAsync(
        MetadataRequest.MetadataRequestTopic asked, MetadataRequest request, KafkaLeader leader, bool isComplete, KafkaCall call)
    {
        if (FindName(asked) is not { } name)
        {
            KafkaError unknown = isComplete ? KafkaError.UnknownTopicId : KafkaError.LeaderNotAvailable;
            return new() { ErrorCode = (short)unknown, Name = null, TopicId = asked.TopicId };
        }

        KafkaError error = call.Authorize(ClientAction.DescribeTopic, name);
        if (error != KafkaError.None)
        {
            return new() { ErrorCode = (short)error, Name = asked.Name, TopicId = asked.TopicId };
        }

        bool mayMake = request.AllowAutoTopicCreation && !InternalTopics.Contains(name);
        try
        {
            TopicMetadata? topic = broker.FindTopic(name);
            if (topic is null && mayMake && settings.Topics.AutoCreate)
            {
                topic = await MakeAsync(name, call);
            }

            if (topic is not null)
            {
                return Write(call, topic, leader, request.IncludeTopicAuthorizedOperations);
            }

            error = !isComplete || (mayMake && settings.Topics.AutoCreate)
                ? KafkaError.LeaderNotAvailable
                : KafkaError.UnknownTopicOrPartition;
        }
        catch (ProblemException exception)
        {
            error = ReportLimit(KafkaProblems.Of(exception.Problem), name, exception.Problem.Detail);
        }

        // librdkafka retries only this error in metadata. After any other, it fails the topic's messages.
        error = error is KafkaError.NotLeaderOrFollower or KafkaError.RequestTimedOut or KafkaError.NotEnoughReplicas
            ? KafkaError.LeaderNotAvailable
            : error;
        return new() { ErrorCode = (short)error, Name = name };
    }

    /// <summary>
    /// Producers silently retry a policy violation in metadata, so they get Kafka's error for a denied auto-creation instead.
    /// The response has no error message, so the reason is logged.
    /// </summary>
    private KafkaError ReportLimit(KafkaError error, string topic, string reason)
    {
        if (error != KafkaError.PolicyViolation)
        {
            return error;
        }

        if (Environment.TickCount64 >= Volatile.Read(ref _limitLogDueMs))
        {
            Volatile.Write(ref _limitLogDueMs, Environment.TickCount64 + LimitLogIntervalMs);
            logger.LogWarning("cannot auto-create topic {Topic} for a Kafka client: {Reason}", topic, reason);
        }

        return KafkaError.TopicAuthorizationFailed;
    }

    /// <summary>Makes a topic here, if this node leads, or through the leader: then it may come to this node a moment later.</summary>
    private async ValueTask<TopicMetadata?> MakeAsync(string name, KafkaCall call)
    {
        admission.Require(new Operation(call.Access.Caller, ClientAction.AutoCreateTopic, name));
        if (cluster.Leader.IsHere)
        {
            return await resolver.FindAsync(name, call.Access.Caller);
        }

        byte[] request = JsonSerializer.SerializeToUtf8Bytes(new NewTopic { Topic = name }, WiberJsonContext.Default.NewTopic);
        await forwarder.PostAsync("/v1/topics", request, call.Access.Token, call.Ended);
        return broker.FindTopic(name);
    }

    private MetadataResponse.MetadataResponseTopic Write(KafkaCall call, TopicMetadata topic, KafkaLeader leader, bool withOperations)
    {
        call.Memory.ReserveResponse(topic.Partitions.Count + 1, topic.Name.Length);
        int[] replicas = [.. cluster.Nodes.Select(each => each.NodeId)];
        IReadOnlyList<int> inSync = cluster.InSync;
        int[] offline = [.. replicas.Except(inSync)];
        return new()
        {
            Name = topic.Name,
            TopicId = KafkaCluster.TopicId(topic.Number),
            Partitions =
            [
                .. topic.Partitions.Select(partition => new MetadataResponse.MetadataResponsePartition
                {
                    ErrorCode = (short)(leader.NodeId == KafkaCluster.NoNode ? KafkaError.LeaderNotAvailable : KafkaError.None),
                    PartitionIndex = partition.Partition,
                    LeaderId = leader.NodeId,
                    LeaderEpoch = leader.Epoch,
                    ReplicaNodes = replicas,
                    IsrNodes = inSync,
                    OfflineReplicas = offline,
                }),
            ],
            TopicAuthorizedOperations =
                withOperations ? call.OperationsOn(ResourceKind.Topic, topic.Name, TopicOperations) : int.MinValue,
        };
    }
}
