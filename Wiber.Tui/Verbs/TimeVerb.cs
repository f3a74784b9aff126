using System.CommandLine;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber time</c>: the clocks of all nodes.</summary>
internal static class TimeVerb
{
    private const string Notes = """
        The leader, marked with *, defines cluster time, and the other nodes synchronize with it.
          WALL    how far the node's wall clock is ahead of (+) or behind (-) cluster time
          BOUND   the maximum error of its synchronized clock; see docs/reference/time.md
          DELAY   the round-trip time to the leader
          DRIFT   how much faster cluster time runs than the node's own clock
          AGE     the time since the last successful synchronization round
          CHECK   ok, wall off (skew exceeds max_skew_ms) or WRONG (the clock disagrees with the others and is ignored)
        A node is in holdover if it did not reach the leader in its latest round.
        With --json: {"nodes": [responses of GET /v1/time], "unreached": [ids]}.
        """;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("time", "Show the clock offset, error bound and drift of every node, and any outliers.", $"""
            {Notes}

            Examples:
              wiber time
              wiber time sync
              wiber time --json | jq '.nodes[] | [.node, .boundUs]'
            """);
        runner.Bind(verb, context => ShowAsync(context, (client, node, token) => client.GetTimeAsync(node, token)));
        var show = new Verb("show", "Show the clocks of all nodes, like wiber time without a subcommand.", Notes);
        runner.Bind(show, context => ShowAsync(context, (client, node, token) => client.GetTimeAsync(node, token)));
        var sync = new Verb("sync", "Run a clock synchronization round on all nodes now, and show the result.", Notes);
        runner.Bind(sync, context => ShowAsync(context, (client, node, token) => client.SyncTimeAsync(node, token)));
        verb.Subcommands.Add(show);
        verb.Subcommands.Add(sync);
        verb.Subcommands.Add(CreateStatistics(runner));
        verb.Subcommands.Add(CreateRewind(runner));
        return verb;
    }

    private static Verb CreateRewind(CommandRunner runner)
    {
        var verb = new Verb("rewind", "Rewind timestamps that a wrong date has left ahead of the clocks.", """
            Correct the clocks first, because a rewind cannot be undone. New messages then have the current time, and stored
            messages keep their offsets, order and timestamps. The command requires the admin role.
            With --json: {"rewoundUs"}.
            """);
        Option<bool> yes = Confirmation.AddOption(verb);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectAsync();
            string action = await client.DescribeRewindAsync(context.CancellationToken);
            Confirmation.Require(context, context.Arguments.GetValue(yes), $"{action}?");
            long us = (long)(await client.RewindTimestampsAsync(context.CancellationToken)).TotalMicroseconds;
            context.Output.WriteLine(context.IsJson ? JsonSerializer.Serialize(new RewindResponse(us), InternalJsonContext.Default.RewindResponse)
                : us > 0 ? $"rewound timestamps by {Quantity.RoughTime(us / 1_000)}"
                : "timestamps are not ahead");
            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateStatistics(CommandRunner runner)
    {
        var verb = new Verb("stats", "Show statistics of recent offsets between wall clocks and cluster time.", """
            ROUNDS is the number of synchronization rounds that the node has run. GOOD is the percentage in which it reached the
            leader or, for the leader, a majority. The other columns show how far its wall clock was ahead of (+) or behind (-)
            cluster time, in milliseconds: the latest value, and statistics over the last 100 successful rounds.
            With --json: {"nodes": [responses of GET /v1/time/stats], "unreached": [ids]}.
            """);
        runner.Bind(verb, async context =>
        {
            (IReadOnlyList<NodeTimeStatistics> nodes, IReadOnlyList<string> unreached) = await AskAllAsync(
                context, (client, node, token) => client.GetTimeStatisticsAsync(node, token));
            var cluster = new ClusterTimeStatisticsDocument(nodes, unreached);
            context.Print(context.IsJson ? [JsonLine.Of(cluster)] : TimeText.Of(cluster, context.Palette));
            return ExitCode.Done;
        });
        return verb;
    }

    private static async Task<int> ShowAsync(
        CommandContext context, Func<WiberClient, Uri, CancellationToken, Task<NodeTime>> ask)
    {
        (IReadOnlyList<NodeTime> nodes, IReadOnlyList<string> unreached) = await AskAllAsync(context, ask);
        var cluster = new ClusterTimeDocument(nodes, unreached);
        context.Print(context.IsJson ? [JsonLine.Of(cluster)] : TimeText.Of(cluster, context.Palette));
        return ExitCode.Done;
    }

    /// <exception cref="CommandException">No node answers.</exception>
    private static async Task<(IReadOnlyList<T> Answers, IReadOnlyList<string> Unreached)> AskAllAsync<T>(
        CommandContext context, Func<WiberClient, Uri, CancellationToken, Task<T>> ask)
        where T : class
    {
        ClusterConfig config = await context.LoadClusterAsync();
        using WiberClient client = context.Connect(config);
        (string Id, T? Answer, WiberApiException? Error)[] all = await Task.WhenAll(config.Nodes.Select(async node =>
        {
            try
            {
                return (node.Id, (T?)await ask(client, node.ClientUri, context.CancellationToken), (WiberApiException?)null);
            }
            catch (WiberApiException error)
            {
                // That it does not answer is shown.
                return (node.Id, null, error);
            }
        }));
        T[] answers = [.. all.Select(pair => pair.Answer).OfType<T>()];
        return answers.Length > 0
            ? (answers, [.. all.Where(pair => pair.Answer is null).Select(pair => pair.Id)])
            : throw all.Select(pair => pair.Error).FirstOrDefault(error => error?.Code == WiberErrorCodes.OtherCluster)
                ?? (Exception)new CommandException(ExitCode.NoLeader, "no node responded");
    }
}
