using System.Runtime.InteropServices;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Cluster;

/// <summary>
/// The clusters that end with the session that started them: when the module is removed from it, or its process ends, their
/// nodes are killed and their files deleted. What is left when the process is killed, <see cref="EphemeralCluster"/> sees to.
/// </summary>
internal static class EphemeralClusters
{
    private static readonly object Sync = new();
    private static readonly Dictionary<string, (ClusterConfig Config, Guid Session)> Clusters = new(StringComparer.Ordinal);

    // A process that is told to end, or whose terminal is closed, ends without a word to anyone who did not ask for these.
    private static readonly PosixSignal[] EndSignals = [PosixSignal.SIGTERM, PosixSignal.SIGHUP];

    private static PosixSignalRegistration[] _ends = [];

    public static bool Contains(string configPath, Guid? session = null)
    {
        lock (Sync)
        {
            return Clusters.TryGetValue(configPath, out (ClusterConfig Config, Guid Session) found)
                && (session is null || found.Session == session);
        }
    }

    /// <summary>Writes the file of a new cluster on free ports into a folder of its own.</summary>
    public static ClusterConfig Create(int nodeCount, bool isForKafka)
    {
        ClusterConfig config = EphemeralCluster.Create(nodeCount, isForKafka);
        lock (Sync)
        {
            Clusters.Add(config.FilePath, (config, Session.Id));
            if (_ends.Length == 0)
            {
                AppDomain.CurrentDomain.ProcessExit += OnExit;
                _ends = Array.ConvertAll(
                    EndSignals, signal => PosixSignalRegistration.Create(signal, _ => OnExit(null, EventArgs.Empty)));
            }
        }

        return config;
    }

    /// <summary>Kills what is left of a cluster and deletes its files; true if it was one of these.</summary>
    /// <exception cref="TimeoutException">The system did not end a node.</exception>
    /// <exception cref="IOException">Files cannot be deleted. The cluster is kept, to be removed later.</exception>
    public static bool Remove(string configPath)
    {
        ClusterConfig config;
        lock (Sync)
        {
            if (!Clusters.TryGetValue(configPath, out (ClusterConfig Config, Guid Session) found))
            {
                return false;
            }

            config = found.Config;
        }

        EphemeralCluster.RemoveAsync(config).GetAwaiter().GetResult();
        lock (Sync)
        {
            Clusters.Remove(configPath);
            if (Clusters.Count == 0)
            {
                AppDomain.CurrentDomain.ProcessExit -= OnExit;
                Array.ForEach(_ends, end => end.Dispose());
                _ends = [];
            }
        }

        return true;
    }

    /// <summary>Removes those of a session. What cannot be removed does not keep the others.</summary>
    /// <param name="session">The session; null for all.</param>
    /// <exception cref="AggregateException">Why some are still there.</exception>
    public static void RemoveAll(Guid? session)
    {
        string[] paths;
        lock (Sync)
        {
            paths = [.. Clusters.Where(each => session is null || each.Value.Session == session).Select(each => each.Key)];
        }

        var problems = new List<Exception>();
        foreach (string path in paths)
        {
            try
            {
                Remove(path);
            }
            catch (Exception error)
            {
                // Whatever it is, the others have their turn, and it is told behind them.
                problems.Add(new IOException($"cannot remove the ephemeral cluster of {path}: {error.Message}", error));
            }
        }

        if (problems.Count > 0)
        {
            throw new AggregateException(problems);
        }
    }

    private static void OnExit(object? sender, EventArgs e)
    {
        try
        {
            RemoveAll(session: null);
        }
        catch (AggregateException error)
        {
            // The process ends: no pipeline is left that could be told.
            Console.Error.WriteLine(error.Message);
        }
    }
}
