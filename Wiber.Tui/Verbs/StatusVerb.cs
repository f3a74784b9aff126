using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber status</c>: what every node is and how far it is.</summary>
internal static class StatusVerb
{
    private const double WatchSecondsDefault = 1;
    private const double WatchSecondsMin = 0.1;
    private const double WatchSecondsMax = 86_400;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("status", "Show the state, role, log position and disk use of every node.", """
            The leader is marked with *. ROLE is joining for a node that becomes a voter when it has caught up, learner for a node
            that never votes, and waiting for a node that is not a member. LAG is the number of committed entries that the node has
            not applied yet. For a node that does not respond within a second, only its process state is shown. The output also
            lists the version of the nodes, unhealthy, isolated and slowed nodes, and members that are not in cluster.toml. If nodes have
            a kafka_port, it includes the Kafka bootstrap servers. The exit code is 0 regardless of the state of the cluster.

            DISK is the node's log, archive and state store, LIVE the part that holds readable messages, and RECLAIMABLE the part
            that wiber reclaim frees. A node that is catching up is listed below the table with its rate and the time left, as is one
            that is repairing its archive.

            With --json: {"cluster", "leader", "term", "kafka", "nodes": [{"id", "url", "pid", "state": "up|down|suspended", "version",
            "role", "term", "commitIndex", "appliedIndex", "lastLogIndex", "clock", "commitLatency", "isolatedFrom", "member",
            "configured", "problem", "health", "disk", "storage"}]}. Unknown values are null.
            "kafka" is present only if nodes have a kafka_port, a node's "slowdown" only after wiber slow, and its "catchUp"
            {"remainingBytes", "bytesPerSecond", "remainingMs"} only while it is catching up.

            Examples:
              wiber status
              wiber status --watch
              wiber status --json | jq -r .leader
              kcat -b "$(wiber status --json | jq -r .kafka)" -L
            """);
        Func<ArgumentResult, double> parse =
            NumberRule.Seconds("--watch", WatchSecondsMin, WatchSecondsMax);
        var watch = new Option<double?>("--watch", "-w")
        {
            Description = "Refresh at this interval, in seconds, until interrupted. Without a value, refreshes every second.",
            HelpName = "SECONDS",
            Arity = ArgumentArity.ZeroOrOne,
            CustomParser = result => result.Tokens.Count == 0 ? WatchSecondsDefault : parse(result),
        };
        verb.Options.Add(watch);
        runner.Bind(verb, context => RunAsync(
            context,
            context.Arguments.GetResult(watch) is { Implicit: false }
                ? context.Arguments.GetValue(watch) ?? WatchSecondsDefault
                : null));
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context, double? watchSeconds)
    {
        ClusterConfig config = await context.LoadClusterAsync();
        using WiberClient client = context.Connect(config);
        if (watchSeconds is not null)
        {
            context.EndWithReader();
        }

        while (true)
        {
            Print(context, await client.GetClusterStatusAsync(context.CancellationToken));
            if (watchSeconds is not { } seconds)
            {
                return ExitCode.Done;
            }

            await context.Output.FlushAsync(context.CancellationToken);
            await Task.Delay(TimeSpan.FromSeconds(seconds), context.CancellationToken);
            if (!context.IsJson)
            {
                context.Output.WriteLine();
            }
        }
    }

    private static void Print(CommandContext context, ClusterStatus status) =>
        context.Print(context.IsJson ? [JsonLine.Of(status)] : ClusterStatusText.Full(status, context.Palette));
}
