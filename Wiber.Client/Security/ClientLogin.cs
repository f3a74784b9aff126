using Wiber.Client.Configuration;

namespace Wiber.Client.Security;

/// <summary>The file next to cluster.toml whose token a client uses when it is given no other.</summary>
internal static class ClientLogin
{
    public static string PathOf(ClusterConfig config) => Path.Combine(Path.GetDirectoryName(config.FilePath)!, "login.token");

    /// <summary>Returns the token, or null if there is no such file.</summary>
    /// <exception cref="SecurityFileException">The file is unusable.</exception>
    public static string? Find(ClusterConfig? config) =>
        config is { Addresses: null } && File.Exists(PathOf(config)) ? ApiToken.ReadFile(PathOf(config)) : null;
}
