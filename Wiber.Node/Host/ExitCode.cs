using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Storage;
using Wiber.Platform.Backups;

namespace Wiber.Node.Host;

/// <summary>How the daemon ends, as scripts see it.</summary>
internal static class ExitCode
{
    public const int Done = 0;

    /// <summary>Something failed while the node ran; the log says what.</summary>
    public const int Failed = 1;

    /// <summary>The command line, cluster.toml or the machine (a port in use) does not allow the node to start.</summary>
    public const int Usage = 2;

    /// <summary>That of a node which ended with an exception whose message says why; null for one that nobody expected.</summary>
    public static int? Of(Exception exception) => exception switch
    {
        ClusterConfigException or StartException or SecurityFileException => Usage,
        StorageException or BrokerStoreException or BackupException or IOException or UnauthorizedAccessException => Failed,
        _ => null,
    };
}

/// <summary>The node cannot start as it was asked to; the message says in one line why.</summary>
internal sealed class StartException(string message, Exception? innerException = null) : Exception(message, innerException);
