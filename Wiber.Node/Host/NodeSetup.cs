using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>The command line, and cluster.toml as it was read for one start.</summary>
internal sealed class NodeSetup
{
    private const int LockTimeoutMs = 2_000;

    /// <exception cref="StartException">The file does not define the node.</exception>
    public NodeSetup(NodeCommandLine commandLine)
    {
        CommandLine = commandLine;
        ConfigPath = ClusterConfig.Locate(commandLine.ConfigPath);
        Cluster = LoadConfig();
        Node = Cluster.FindNode(commandLine.Id) ?? throw new StartException(
            $"{ConfigPath}: node \"{commandLine.Id}\" is not defined; "
            + $"the file defines {string.Join(", ", Cluster.Nodes.Select(each => each.Id))}");
        commandLine.TestClock.RequireLoopback(Cluster);

        // Releases up to 0.8.0 wrote this file, and then rejected all clients.
        string verdict = Path.Combine(Node.DataDirectory, "second-cluster");
        if (!commandLine.IsOffline && File.Exists(verdict))
        {
            throw new StartException(
                $"{Node.Id} belongs to a second cluster of the same name; see {RecoveryGuide.TwoClusters}, or delete {verdict} to start it");
        }
    }

    public NodeCommandLine CommandLine { get; }

    public string ConfigPath { get; }

    public ClusterConfig Cluster { get; }

    public NodeConfig Node { get; }

    public ClusterConfig LoadConfig()
    {
        ClusterConfig cluster = ClusterConfig.LoadWithEnvironment(ConfigPath);
        return CommandLine.DataRoot is { } root ? cluster.WithDataDirectory(root) : cluster;
    }

    /// <summary>Reads the file again for a restart that no operator requested. An unfinished edit must not stop or move the node.</summary>
    public NodeSetup Refresh()
    {
        try
        {
            return new NodeSetup(CommandLine) is var next && next.Node.DataDirectory == Node.DataDirectory ? next : this;
        }
        catch (Exception exception) when (exception is ClusterConfigException or StartException)
        {
            return this;
        }
    }

    /// <summary>Locks the data folder. It waits briefly, because a killed process may still be exiting.</summary>
    public async Task<NodeLock> LockFolderAsync()
    {
        for (long deadline = Environment.TickCount64 + LockTimeoutMs; ; await Task.Delay(50))
        {
            if (NodeLock.TryAcquire(Node.DataDirectory) is { } taken)
            {
                return taken;
            }

            if (Environment.TickCount64 > deadline)
            {
                throw new StartException(
                    $"node {Node.Id} is already running: another process has locked {Node.DataDirectory}; stop that process first");
            }
        }
    }
}
