using System.CommandLine;
using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber restart</c>: one node at once, or all of them one after the other without an interruption.</summary>
internal static class RestartVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("restart", "Restart a node, or perform a rolling restart while the cluster stays available.", """
            Without --rolling, stops one node if it is running, and starts it again. A node on another host is restarted over the
            API, which requires an admin token. It then rereads cluster.toml and its certificates, but keeps its process and
            program. A service stays with its service manager, and also keeps its program. Waits up to 15 s for /readyz.

            With --rolling, restarts the specified nodes, or all nodes, one at a time. Each restart waits until all members are up
            and have applied the entries committed so far. The leader is restarted last, after it transfers leadership. If a node
            does not come back, the command exits with code 1 and does not restart the remaining nodes. To restart nodes in
            another way, such as through their service manager, specify a command with --with. {id} and {host} in the command are
            replaced with the node's ID and host.

            With --json: {"id", "outcome": "restarted", "pid"}, or with --rolling one line per node: {"id", "wasLeader",
            "durationMs"}.

            Examples:
              wiber restart n1
              wiber restart --rolling
              wiber restart --rolling --with 'ssh {host} sudo wiber service upgrade {id}'
            """);
        Argument<string[]> nodes = verb.AddArgument<string[]>(
            "NODE", "A node ID in cluster.toml, such as n1. With --rolling, any number of IDs.", ArgumentArity.ZeroOrMore);
        var rolling = new Option<bool>("--rolling") { Description = "Restart one node at a time. Without NODE, restarts all nodes." };
        var command = new Option<string?>("--with")
        {
            Description = "With --rolling: the command that restarts a node.",
            HelpName = "COMMAND",
        };
        var patience = new Option<double>("--node-timeout")
        {
            Description = "With --rolling: how many seconds to wait for the cluster to recover after each restart. "
                + "Default: 120, or longer while a node is catching up.",
            HelpName = "SECONDS",
            CustomParser = NumberRule.Seconds("--node-timeout", 1, 86_400),
        };
        verb.AddOptions(rolling, command, patience);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            NodeConfig[] named = [.. (context.Arguments.GetValue(nodes) ?? []).Select(id => CommandContext.FindNode(config, id))];
            string? with = context.Arguments.GetValue(command);
            var options = new RollingRestartOptions
            {
                Nodes = named.Length == 0 ? null : [.. named.Select(node => node.Id)],
                Command = with,
            };
            if (context.Arguments.GetResult(patience) is not null)
            {
                options = options with { NodeTimeout = TimeSpan.FromSeconds(context.Arguments.GetValue(patience)) };
            }

            return context.Arguments.GetValue(rolling)
                ? await RollAsync(context, config, options)
                : named is [var only] && with is null
                    ? await RestartAsync(context, config, only)
                    : throw new CommandException(
                        ExitCode.Usage,
                        with is not null
                            ? "--with requires --rolling"
                            : $"specify one node, as in `wiber restart {config.Nodes[0].Id}`, "
                                + "or add --rolling to restart several nodes or all nodes");
        });
        return verb;
    }

    private static async Task<int> RestartAsync(CommandContext context, ClusterConfig config, NodeConfig node)
    {
        var control = new NodeControl(config, node, context.ConnectLazily(config));
        int? pid = await control.RestartAsync(context.CancellationToken);
        await control.WaitUntilReadyAsync(context.Error.WriteLine, context.CancellationToken);
        var result = new NodeActionResult(node.Id, "restarted", pid);
        string how = pid is null ? "over the API" : $"(pid {pid})";
        context.Output.WriteLine(context.IsJson ? JsonLine.Of(result) : $"{result.Id} {result.Outcome} {how}");
        return ExitCode.Done;
    }

    private static async Task<int> RollAsync(CommandContext context, ClusterConfig config, RollingRestartOptions options)
    {
        using WiberClient client = context.Connect(config);
        string last = "";
        var rolling = new RollingRestart(config, client, Tell, options);
        foreach (RestartedNode node in await rolling.RunAsync(context.CancellationToken))
        {
            context.Output.WriteLine(context.IsJson
                ? JsonLine.Of(new RestartDocument(node.Id, node.WasLeader, (long)node.Duration.TotalMilliseconds))
                : $"{node.Id} restarted and caught up in {node.Duration.TotalSeconds:0.0} s{Note(node)}");
        }

        return ExitCode.Done;

        static string Note(RestartedNode node) => node.WasLeader ? ", after transferring leadership" : "";

        void Tell(string line)
        {
            // What is waited for is told once, however often it is looked at.
            if (line != last)
            {
                last = line;
                context.Error.WriteLine(line);
            }
        }
    }
}
