using System.CommandLine;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber init</c>: writes a cluster.toml to begin with.</summary>
internal static class InitVerb
{
    private const int NodeCount = 3;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("init", "Create a cluster.toml for a three-node cluster on this machine.", """
            Writes ./cluster.toml, or the file specified by --config. An existing file is replaced only with --force. The nodes use
            client ports 9101 to 9103, and peer ports that are 1000 higher. If one of these is in use, the next free ports are
            chosen. With --kafka, the nodes also serve Kafka clients on ports 9092 to 9094, or the next free ports.
            With --json: {"file", "overwritten", "ports", "kafkaPorts"}. "kafkaPorts" is present only with --kafka.

            Examples:
              wiber init && wiber up
              wiber init --kafka
              wiber init --config /srv/wiber/cluster.toml
            """);
        var force = new Option<bool>("--force") { Description = "Overwrite an existing file." };
        var kafka = new Option<bool>("--kafka") { Description = "Enable a port for Kafka clients on each node." };
        verb.Options.Add(force);
        verb.Options.Add(kafka);
        runner.Bind(
            verb, context => RunAsync(context, context.Arguments.GetValue(force), context.Arguments.GetValue(kafka)));
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context, bool isForced, bool isForKafka)
    {
        if (ClusterAddresses.TryParse(context.ConfigPath, out _))
        {
            throw new CommandException(ExitCode.Usage, "this command creates a file, so --config must be a path, not node addresses");
        }

        string path = Path.GetFullPath(context.ConfigPath ?? ClusterConfig.DefaultFileName);
        bool exists = File.Exists(path);
        if (exists && !isForced)
        {
            throw new CommandException(ExitCode.Usage, $"{path} already exists; add --force to overwrite it");
        }

        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        int firstPort = FreePorts.ChooseFirst(path, NodeCount);
        int? firstKafkaPort = isForKafka ? FreePorts.ChooseFirstForKafka(path, NodeCount, firstPort) : null;
        byte[] content = Encoding.UTF8.GetBytes(ClusterConfigTemplate.Write(NodeCount, firstPort, firstKafkaPort));
        if (isForced)
        {
            DurableFile.Replace(path, content);
        }
        else
        {
            // Between the look above and here someone else may have made the file.
            DurableFile.Create(path, content);
        }

        string ports = ClusterConfigTemplate.DescribePorts(NodeCount, firstPort, firstKafkaPort);
        int[]? kafkaPorts = firstKafkaPort is { } first ? Row(first) : null;
        context.Output.WriteLine(context.IsJson
            ? JsonLine.Of(new InitDocument(path, exists, Row(firstPort)) { KafkaPorts = kafkaPorts })
            : $"wrote {path}: three nodes on the {ports}. Next: wiber up");
        return ExitCode.Done;
    }

    private static int[] Row(int first) => [.. Enumerable.Range(first, NodeCount)];
}
