using System.CommandLine;
using Wiber.Admin.Logs;
using Wiber.Client.Configuration;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber logs</c>: prints a node's log from its tail, or follows it.</summary>
internal static class LogsVerb
{
    private const int TailDefault = 50;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("logs", "Print the last lines of a node's log, or follow it.", """
            Reads the log file of a node on this machine, whether or not it is running. The log of a node on another host is read
            over the API, which requires an admin token if the cluster uses tokens. --follow continues across log rotation and
            restarts. On a terminal, control characters are escaped. JSON logs ([log] format in cluster.toml) are displayed as
            text unless you specify --raw. With --json, prints {"node", "line"} for each log line.

            Examples:
              wiber logs n1
              wiber logs n1 --tail 1000 | grep leader
              wiber logs n1 --follow
              wiber logs n1 --raw --follow | jq 'select(.level == "WRN")'
            """);
        Argument<string> node = verb.AddArgument("NODE", "The node ID in cluster.toml, such as n1.");
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep printing new lines until interrupted." };
        var tail = new Option<long>("--tail", "-n")
        {
            Description = "Start with the last N lines.",
            HelpName = "N",
            DefaultValueFactory = _ => TailDefault,
            CustomParser = NumberRule.Whole("--tail", 0),
        };
        var raw = new Option<bool>("--raw") { Description = "Print lines exactly as they are in the file, including JSON lines." };
        verb.AddOptions(follow, tail, raw);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            NodeConfig found = CommandContext.FindNode(config, context.Arguments.GetRequiredValue(node));
            var log = new NodeLog(found, context.ConnectLazily(config), context.Arguments.GetValue(raw));
            long lineCount = context.Arguments.GetValue(tail);
            if (context.Arguments.GetValue(follow))
            {
                context.EndWithReader();
            }

            try
            {
                await LinePrinter.PrintAsync(
                    context.Output,
                    token => context.Arguments.GetValue(follow)
                        ? log.FollowAsync(lineCount, context.Error.WriteLineAsync, token)
                        : log.ReadTailAsync(lineCount, token),
                    line => Format(context, found, line),
                    countMax: null,
                    context.CancellationToken);
            }
            catch (FileNotFoundException error)
            {
                throw new CommandException(ExitCode.Failed, $"{error.Message}; start the node first");
            }

            return ExitCode.Done;
        });
        return verb;
    }

    private static string Format(CommandContext context, NodeConfig node, string line) =>
        context.IsJson ? JsonLine.Of(new LogLineDocument(node.Id, line))
        : context.Streams.IsOutputTerminal ? TerminalText.Escape(line)
        : line;
}
