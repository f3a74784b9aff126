using System.Globalization;
using System.Text;
using Wiber.Client.Configuration;

namespace Wiber.Admin.Configuration;

/// <summary>Generates a commented starter cluster.toml for nodes on the local machine.</summary>
internal static class ClusterConfigTemplate
{
    /// <summary>The default client port of the first node.</summary>
    public const int FirstPort = 9101;

    internal const string DataDirectory = ".wiber";

    private const string FirstPortNote =
        "                            # for clients; the other nodes connect to peer_port (default: port + 1000)";

    private const string FirstKafkaPortNote = "                      # Kafka clients";

    private static readonly string[] Numbers = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

    /// <summary>
    /// Returns a configuration for 1 to 9 nodes on consecutive ports, with consecutive Kafka ports if a first Kafka port is specified.
    /// </summary>
    public static string Write(int nodeCount, int firstPort, int? firstKafkaPort)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodeCount, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodeCount, ClusterConfig.NodesMax);
        string nodes = nodeCount == 1 ? "one node" : $"{Numbers[nodeCount - 1]} nodes";
        var text = new StringBuilder($"""
            # A Wiber cluster of {nodes} on this machine. `wiber up` starts it,
            # `wiber down` stops it.

            [cluster]
            name = "wiber"
            data = "{DataDirectory}"                        # logs, message store and pid files; relative to this file

            [raft]
            election_timeout_ms = [300, 600]       # a follower starts an election after a random timeout in this range
            heartbeat_ms = 100                     # less than half of the minimum election timeout

            """);
        for (int i = 0; i < nodeCount; i++)
        {
            string note = i == 0 ? FirstPortNote : "";
            text.Append(CultureInfo.InvariantCulture, $"""

                [[node]]
                id = "n{i + 1}"
                host = "127.0.0.1"
                port = {firstPort + i}{note}

                """);
            if (firstKafkaPort is { } kafkaPort)
            {
                text.Append(CultureInfo.InvariantCulture, $"kafka_port = {kafkaPort + i}{(i == 0 ? FirstKafkaPortNote : "")}\n");
            }
        }

        return text.ToString().ReplaceLineEndings("\n");
    }

    /// <summary>
    /// Describes the client ports and any Kafka ports of a generated configuration, with the reason if they differ from the
    /// defaults.
    /// </summary>
    public static string DescribePorts(int nodeCount, int firstPort, int? firstKafkaPort)
    {
        string ports = DescribeRow(nodeCount, firstPort, FirstPort);
        return firstKafkaPort is { } kafkaPort
            ? $"{ports}; for Kafka clients {DescribeRow(nodeCount, kafkaPort, KafkaAddress.PortDefault)}"
            : ports;
    }

    private static string DescribeRow(int nodeCount, int first, int usualFirst)
    {
        string ports = NamePorts(nodeCount, first);
        string usual = $"{NamePorts(nodeCount, usualFirst)} {(nodeCount == 1 ? "is" : "are")}";
        return first == usualFirst ? ports : $"{ports}, because {usual} in use";
    }

    private static string NamePorts(int nodeCount, int firstPort) => nodeCount == 1
        ? string.Create(CultureInfo.InvariantCulture, $"port {firstPort}")
        : string.Create(CultureInfo.InvariantCulture, $"ports {firstPort} to {firstPort + nodeCount - 1}");
}
