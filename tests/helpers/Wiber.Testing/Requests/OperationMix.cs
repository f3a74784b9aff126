namespace Wiber.Testing.Requests;

/// <summary>The operations that a cluster advertises, and how often each one is chosen.</summary>
internal sealed class OperationMix
{
    private readonly Operation[] _all;
    private readonly Operation[][] _weightedApis;

    private OperationMix(Operation[] all, bool isSecure)
    {
        _all = all;
        MustSucceed = [.. all.Where(operation => operation.CanSucceed && (isSecure || !operation.RequiresSecurity))];
        _weightedApis =
            [.. all.GroupBy(operation => operation.Api).SelectMany(api => Enumerable.Repeat(api.ToArray(), WeightOf(api.First())))];
    }

    public IReadOnlyList<Operation> MustSucceed { get; }

    public static async Task<OperationMix> ReadAsync(NodeClient node)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        return new OperationMix(
            [.. await HttpOperation.ListAsync(node, timeout.Token), .. await KafkaOperation.ListAsync(node, timeout.Token)],
            node.IsSecure);
    }

    /// <summary>Whether the operation changes the leader, the members, their clocks or the links between them.</summary>
    public static bool IsDisruptive(Operation operation) =>
        operation.Name is "isolate" or "slow" or "skew" or "removeNode" or "addNode" or "moveLeader";

    /// <summary>
    /// Creates an episode's topic with a message, its group in one of four states, and an open transaction, a transactional
    /// producer with a schedule, or a token and a job.
    /// </summary>
    public IEnumerable<Operation> SetupOf(int episode)
    {
        string[] group = (episode % 4) switch
        {
            0 => ["joinGroup", "ConsumerGroupHeartbeat v0"],
            1 => ["JoinGroup v3", "SyncGroup v3"],
            2 => ["commitOffsets", "ConsumerGroupHeartbeat v1"],
            _ => ["OffsetCommit v7"],
        };
        string[] other = (episode % 3) switch
        {
            0 => ["InitProducerId v4", "AddPartitionsToTxn v3", "listTransactions"],
            1 => ["initTransactions", "createSchedule"],
            _ => ["createToken", "getCertificate", "createQueue", "startJobs"],
        };
        string[] queue = new Episode(episode).IsQueue ? ["createQueue"] : [];
        string[] names = ["createTopic", .. queue, "publish", "fetch", "Metadata v12", "InitProducerId v1", .. group, .. other];
        return names.Select(name => _all.Single(operation => operation.Name == name));
    }

    public Operation Choose(Choices choices) => choices.OneOf<Operation>(choices.OneOf<Operation[]>(_weightedApis));

    /// <summary>Operations that destroy state are rare, or most other requests would fail at their first check.</summary>
    private static int WeightOf(Operation operation) => operation.Api switch
    {
        _ when IsDisruptive(operation) => 1,
        _ when !operation.HasInput => 3,
        "publish" or "fetch" or "Produce" or "Fetch" => 120,
        "deleteTopic" or "DeleteTopics" or "deleteGroup" or "DeleteGroups" or "leaveGroup" or "LeaveGroup" or "backup" => 12,
        "removeSchedule" or "releaseUsage" => 12,
        "SaslHandshake" or "SaslAuthenticate" or "ApiVersions" or "reload" or "stopNode" or "restartNode" => 6,
        _ => 40,
    };
}
