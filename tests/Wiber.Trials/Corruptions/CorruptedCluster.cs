using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>Runs one case after another against a cluster.</summary>
internal abstract class CorruptedCluster(TestCluster cluster) : IAsyncDisposable
{
    protected static readonly TimeSpan RepairTime = TimeSpan.FromSeconds(90);

    /// <summary>The current case's row in the report.</summary>
    public abstract string Kind { get; }

    /// <summary>The choices of the current case.</summary>
    public abstract string Situation { get; }

    protected TestCluster Cluster => cluster;

    protected Dictionary<string, WiberClient> Clients { get; } =
        cluster.NodeIds.ToDictionary(id => id, id => cluster.ClientOf(id, TimeSpan.FromSeconds(2)));

    /// <exception cref="FindingException">A guarantee is broken.</exception>
    public abstract Task<Outcome> RunAsync(Random random);

    /// <summary>Copies the logs of all nodes to a folder that outlives the cluster, and returns it.</summary>
    public string SaveLogs(int seed)
    {
        string folder = Directory.CreateTempSubdirectory($"wiber-corruption-{seed}-").FullName;
        foreach (string id in cluster.NodeIds)
        {
            foreach (string log in Corruptor.List(Path.GetDirectoryName(NodeFiles.ConsoleLog(cluster.Address(id).DataDirectory))!, "*"))
            {
                File.WriteAllBytes(Path.Combine(folder, $"{id}-{Path.GetFileName(log)}"), Corruptor.Read(log));
            }
        }

        return folder;
    }

    public async ValueTask DisposeAsync()
    {
        Clients.Values.ToList().ForEach(client => client.Dispose());
        await cluster.DisposeAsync();
    }

    protected bool HasFullMargin(NodeStatus[] statuses) => statuses.Length == Clients.Count && statuses.All(status =>
        status is { Health: "ok", Role: "leader" or "follower", Storage.IsComplete: true }
        && status.Members!.All(member => member.Role == "voter"));
}

internal enum Outcome
{
    /// <summary>The node logged the corruption, and recovered.</summary>
    Repaired,

    /// <summary>The node recovered without a report, for example from a second slot or by replaying its log.</summary>
    Absorbed,

    /// <summary>Recovery is not guaranteed, and a node reports why it waits. A single node may also stop with an error.</summary>
    Reported,

    Failed,
}
