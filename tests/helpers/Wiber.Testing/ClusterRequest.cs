using Wiber.Client.Configuration;

namespace Wiber.Testing;

/// <summary>Requests a cluster as <c>wiber up</c> does, for tests that start the processes of nodes with other than loopback addresses.</summary>
public static class ClusterRequest
{
    public static void Submit(NodeConfig first)
    {
        Directory.CreateDirectory(first.DataDirectory);
        File.WriteAllBytes(Path.Combine(first.DataDirectory, "new-cluster"), []);
    }
}
