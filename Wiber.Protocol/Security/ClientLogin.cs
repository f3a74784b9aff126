using Wiber.Client.Configuration;
using Wiber.Client.Security;

namespace Wiber.Protocol.Security;

/// <summary>The file next to cluster.toml whose token a client uses when it is given no other.</summary>
internal static class ClientLogin
{
    /// <summary>Returns the path of the file, which might not exist.</summary>
    public static string PathOf(ClusterConfig config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return Path.Combine(Path.GetDirectoryName(config.FilePath)!, "login.token");
    }

    /// <summary>Returns the token, or null if there is no such file.</summary>
    /// <exception cref="SecurityFileException">The file is unusable.</exception>
    internal static string? Find(ClusterConfig? config) =>
        config is { Addresses: null } && File.Exists(PathOf(config)) ? ApiToken.ReadFile(PathOf(config)) : null;
}
