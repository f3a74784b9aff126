using Wiber.Client.Configuration;

namespace Wiber.Platform.Security;

/// <summary>Locates the files of a cluster's own certificate authority (CA).</summary>
internal static class AuthorityFiles
{
    /// <summary>The certificate of a new CA, relative to cluster.toml.</summary>
    public const string DefaultPath = "tls/ca.pem";

    public static (string Certificate, string Key) In(string folder) => (Path.Combine(folder, "ca.pem"), Path.Combine(folder, "ca.key"));

    public static string FolderOf(ClusterConfig config) => config.Tls?.Directory
        ?? Path.GetDirectoryName(config.Tls?.Authority ?? Path.GetFullPath(DefaultPath, Path.GetDirectoryName(config.FilePath)!))!;

    public static string KeyOf(ClusterConfig config) => In(FolderOf(config)).Key;

    /// <summary>Whether this is the directory in which the cluster was set up.</summary>
    public static bool HasKey(ClusterConfig config) => config.Tls is not null && File.Exists(KeyOf(config));
}
