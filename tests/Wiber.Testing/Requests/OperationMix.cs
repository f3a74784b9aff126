namespace Wiber.Testing.Requests;

/// <summary>The operations that a cluster advertises, and how often each one is chosen.</summary>
internal sealed class OperationMix
{
    private readonly Operation[][] _weightedApis;

    private OperationMix(Operation[] all)
    {
        All = all;
        _weightedApis =
            [.. all.GroupBy(operation => operation.Api).SelectMany(api => Enumerable.Repeat(api.ToArray(), WeightOf(api.First())))];
    }

    public IReadOnlyList<Operation> All { get; }

    public static async Task<OperationMix> ReadAsync(NodeClient node)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        return new OperationMix(
            [.. await HttpOperation.ListAsync(node, timeout.Token), .. await KafkaOperation.ListAsync(node, timeout.Token)]);
    }

    /// <summary>Whether the operation changes the leader, the members or the links between them.</summary>
    public static bool IsDisruptive(Operation operation) => operation.Name is "isolate" or "removeNode" or "addNode" or "moveLeader";

    /// <summary>Creates an episode's topic with a message, and its group in one of four states.</summary>
    public IEnumerable<Operation> SetupOf(int episode)
    {
        string[] group = (episode % 4) switch
        {
            0 => ["joinGroup"],
            1 => ["JoinGroup v3", "SyncGroup v3"],
            2 => ["commitOffsets"],
            _ => ["OffsetCommit v7"],
        };
        string[] names = ["createTopic", "publish", "fetch", "Metadata v12", "InitProducerId v1", .. group];
        return names.Select(name => All.Single(operation => operation.Name == name));
    }

    public Operation Choose(Choices choices) => choices.OneOf<Operation>(choices.OneOf<Operation[]>(_weightedApis));

    /// <summary>Operations that destroy state are rare, or most other requests would fail at their first check.</summary>
    private static int WeightOf(Operation operation) => operation.Api switch
    {
        _ when IsDisruptive(operation) => 1,
        _ when !operation.HasInput => 3,
        "publish" or "fetch" or "Produce" or "Fetch" => 120,
        "deleteTopic" or "DeleteTopics" or "deleteGroup" or "DeleteGroups" or "leaveGroup" or "LeaveGroup" or "backup" => 12,
        "SaslHandshake" or "SaslAuthenticate" or "ApiVersions" or "reload" => 6,
        _ => 40,
    };
}
