using Wiber.Client.Configuration;

namespace Wiber.Client.Hosting;

/// <summary>Where a service's cluster is, as its configuration says it.</summary>
internal static class ClusterAddress
{
    /// <summary>Makes the client of a cluster.</summary>
    /// <exception cref="InvalidOperationException">There is no such text, or it is neither addresses nor a file.</exception>
    public static WiberClient Open(string? text, string setting, WiberClientOptions options)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            throw new InvalidOperationException(
                $"the connection string is missing: set {setting} to node addresses, such as "
                    + "http://localhost:9101,http://localhost:9102, or to the path of a cluster.toml");
        }

        string[] parts = text.Split([',', ';'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        List<Uri> nodes = [.. parts.Select(ClusterAddresses.ParseAddress).OfType<Uri>()];
        if (nodes.Count == parts.Length)
        {
            return new WiberClient(nodes, options);
        }

        return nodes.Count == 0 && File.Exists(text)
            ? new WiberClient(ClusterConfig.Load(text), options)
            : throw new InvalidOperationException(
                $"{setting} is \"{text}\", but must be node addresses, such as http://localhost:9101, or the path "
                    + "of an existing cluster.toml");
    }
}
