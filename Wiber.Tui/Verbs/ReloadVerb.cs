using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber reload</c>: nodes read cluster.toml again.</summary>
internal static class ReloadVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("reload", "Reload cluster.toml on running nodes.", """
            Each node rereads the file that it was started with, on its own machine. These settings apply immediately: [log]
            retention_bytes, retention_ms and reserve_bytes, [topics] auto_create and partitions, [security] allowed_hosts, the
            addresses of the other nodes, and kafka_advertised. Other changed settings are listed, and require
            `wiber restart --rolling`. If the file is invalid, nothing changes. Sending SIGHUP reloads a single node.
            With --json, prints one line per node: {"node", "applied": [...], "needsRestart": [...]}.

            Examples:
              wiber reload
              wiber reload n2
            """);
        Argument<string[]> nodes = SetupVerbs.AddNodes(verb);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            IReadOnlyList<NodeConfig> wanted = SetupVerbs.FindNodes(config, context.Arguments.GetValue(nodes));
            using WiberClient client = context.Connect(config);
            foreach (NodeConfig node in wanted)
            {
                ReloadAnswer answer = await client.ReloadAsync(node.ClientUri, context.CancellationToken);
                context.Output.WriteLine(context.IsJson ? JsonLine.Of(answer) : $"{answer.Node} {answer}");
            }

            return ExitCode.Done;
        });
        return verb;
    }
}
