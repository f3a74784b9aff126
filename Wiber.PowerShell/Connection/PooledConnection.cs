using System.Collections;
using Wiber.Client;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;
using Wiber.Protocol.Security;

namespace Wiber.PowerShell.Connection;

/// <summary>A connection of the <see cref="ConnectionPool"/>, with the files and environment variables that it was opened from.</summary>
internal sealed class PooledConnection
{
    private readonly Dictionary<string, string?> _variables = ReadVariables();
    private readonly List<WatchedFile> _files = [];

    public PooledConnection(ClusterTarget target, WiberClientOptions options)
    {
        Target = target;
        Options = options;

        // Each file is watched before it is read, so no change can be missed.
        Watch(target.ConfigPath);
        Watch(PathVariable.Read(ApiToken.FileVariable, options.BaseDirectory));
        Watch(PathVariable.Read(WiberClient.AuthorityVariable, options.BaseDirectory));
        options = options with { Report = line => Report?.Invoke(line), ReportThrottling = line => ReportThrottling?.Invoke(line) };
        Connection = ClusterConnection.Open(target, options, config =>
        {
            Watch(config.Tls?.Authority);
            Watch(ClientLogin.PathOf(config));
        });
    }

    public ClusterTarget Target { get; }

    public WiberClientOptions Options { get; }

    public required bool IsVerbose { get; init; }

    public ClusterConnection Connection { get; }

    /// <summary>The verbose stream of the cmdlet that uses the connection, or null.</summary>
    public Action<string>? Report { get; set; }

    /// <summary>The warning stream of that cmdlet, or null.</summary>
    public Action<string>? ReportThrottling { get; set; }

    /// <summary>When it was last returned, in <see cref="Environment.TickCount64"/> milliseconds; 0 if it is new.</summary>
    public long IdleSince { get; set; }

    /// <summary>Whether a new connection would have the same nodes, token and CA.</summary>
    public bool IsCurrent => ReadVariables() is var now
        && now.Count == _variables.Count
        && now.All(_variables.Contains)
        && _files.TrueForAll(file => file.IsUnchanged());

    private static Dictionary<string, string?> ReadVariables()
    {
        var variables = new Dictionary<string, string?>();
        foreach (DictionaryEntry entry in Environment.GetEnvironmentVariables())
        {
            if (entry.Key is string name && name.StartsWith("WIBER_", StringComparison.OrdinalIgnoreCase))
            {
                variables[name] = (string?)entry.Value;
            }
        }

        return variables;
    }

    private void Watch(string? path)
    {
        if (!string.IsNullOrEmpty(path))
        {
            _files.Add(new WatchedFile(path));
        }
    }
}
