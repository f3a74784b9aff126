using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber down</c>: stops all nodes in good order.</summary>
internal static class DownVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("down", "Stop all nodes: the followers first, the leader last.", """
            Messages remain on disk, and are available again after `wiber up`. The command is safe to run twice. A node that does
            not stop within 10 seconds is killed, which loses no acknowledged messages. With --json, prints the cluster status.

            Nodes on other hosts are stopped over the API, which requires an admin token. They can be started again only on their
            hosts. If a node may still be running, the exit code is 1.

            Examples:
              wiber down
              wiber down --json
            """);
        runner.Bind(verb, RunAsync);
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context)
    {
        ClusterConfig config = await context.LoadClusterAsync();
        using WiberClient client = context.Connect(config);
        ClusterStatus? before = await ClusterControl.FindStatusToStopAsync(client, context.CancellationToken);
        IReadOnlyList<StoppedNode> nodes =
            await new ClusterControl(config).StopEverywhereAsync(client, before?.Leader, context.CancellationToken);
        TextWriter told = context.IsJson ? context.Error : context.Output;
        foreach (StoppedNode node in nodes)
        {
            told.WriteLine(node.Outcome switch
            {
                NodeStopOutcome.WasDown => $"{node.Node.Id} was down",
                NodeStopOutcome.Stopped => $"{node.Node.Id} stopped",
                _ => $"{node.Node.Id} did not stop in time and was killed",
            });
        }

        foreach (string problem in before?.FindProblems() ?? [])
        {
            context.Error.WriteLine(problem);
        }

        if (context.IsJson)
        {
            ClusterStatus status = await client.GetClusterStatusAsync(context.CancellationToken);
            context.Output.WriteLine(JsonLine.Of(status));
        }

        List<string> unlisted = StaleConfig.DescribeUnlisted(config, before);
        return unlisted.Count == 0
            ? ExitCode.Done
            : throw new CommandException(ExitCode.Failed, string.Join(Environment.NewLine, unlisted));
    }
}
