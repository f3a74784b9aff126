using System.CommandLine;
using Wiber.Admin.Setup;
using Wiber.Client.Configuration;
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
        verb.AddOptions(force, kafka);
        runner.Bind(verb, context =>
        {
            Run(context, context.Arguments.GetValue(force), context.Arguments.GetValue(kafka));
            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    /// <summary>The value of --config for a command that writes the file.</summary>
    public static string? NewConfigPathOf(CommandContext context) => ClusterAddresses.TryParse(context.ConfigPath, out _)
        ? throw new CommandException(ExitCode.Usage, "this command creates a file, so --config must be a path, not node addresses")
        : context.ConfigPath;

    private static void Run(CommandContext context, bool isForced, bool isForKafka)
    {
        string path = Path.GetFullPath(NewConfigPathOf(context) ?? ClusterConfig.DefaultFileName);
        bool exists = File.Exists(path);
        string ports = ClusterSetup.CreateLocal(path, NodeCount, isForKafka, isForced);
        if (!context.IsJson)
        {
            context.Output.WriteLine($"wrote {path}: three nodes on the {ports}. Next: wiber up");
            return;
        }

        IReadOnlyList<NodeConfig> nodes = ClusterConfig.Load(path).Nodes;
        int[]? kafkaPorts = isForKafka ? [.. nodes.Select(node => node.KafkaPort!.Value)] : null;
        context.Output.WriteLine(
            JsonLine.Of(new InitDocument(path, exists, [.. nodes.Select(node => node.Port)]) { KafkaPorts = kafkaPorts }));
    }
}
