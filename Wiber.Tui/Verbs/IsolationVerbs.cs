using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber cut|slow|skew|heal NODE</c>: inject faults into a running node, and undo them.</summary>
internal static class IsolationVerbs
{
    private const string JsonNote = """
        With --json: {"node", "isolatedFrom": [ids]}, and "slowdown": {"linkDelayMs", "linkBitsPerSecond", "diskDelayMs"?} if it is slowed,
        and "clockSkewMs" if its clock is skewed.
        """;

    public static Verb CreateCut(CommandRunner runner)
    {
        var from = new Option<string[]?>("--from")
        {
            Description = "A node to isolate it from. Can be repeated. Default: all other nodes.",
            HelpName = "NODE",
            Arity = ArgumentArity.OneOrMore,
            AllowMultipleArgumentsPerToken = false,
        };
        return Create(
            runner,
            "cut",
            "Isolate a node from the others to simulate a network partition.",
            $"""
            Blocks all traffic between the node and those peers, in both directions. Clients can still reach the node. A leader that
            is isolated from the majority steps down. The command replaces any previous isolation of the node, and lasts until
            `wiber heal` or until the node restarts. A node accepts this command only from its own machine.
            {JsonNote}

            Examples:
              wiber cut n1; wiber status
              wiber cut n1 --from n2
            """,
            [from],
            (client, node, context) =>
                client.IsolateAsync(
                    node, context.Arguments.GetValue(from) is { Length: > 0 } peers ? peers : null, context.CancellationToken));
    }

    public static Verb CreateSlow(CommandRunner runner)
    {
        var delay = new Option<long?>("--delay")
        {
            Description = "The time to add to each round trip to a peer, up to 10s. Default: none.",
            HelpName = "TIME",
            CustomParser = QuantityRule.Time("--delay", examples: "50ms or 2s"),
        };
        var rate = new Option<long?>("--rate")
        {
            Description = "The rate limit for each direction, from 64kbit to 100gbit. Default: no limit.",
            HelpName = "RATE",
            CustomParser = QuantityRule.Rate("--rate"),
        };
        var disk = new Option<long?>("--disk-delay")
        {
            Description = "The time to add to each write to the log, up to 1h. Default: none.",
            HelpName = "TIME",
            CustomParser = QuantityRule.Time("--disk-delay", examples: "200ms or 1h"),
        };
        Verb verb = Create(
            runner,
            "slow",
            "Slow a node's links or disk to simulate a distant or failing node.",
            $"""
            Delays and limits the traffic between the node and its peers, or delays the writes to its log. Client connections are not
            limited. A link delay near the election timeout can cause elections, and a leader with a slow disk hands over.
            The command replaces any previous slowdown of the node, and lasts until
            `wiber heal` or until the node restarts. A node accepts this command only from its own machine.
            {JsonNote}

            Examples:
              wiber slow n1 --delay 100ms --rate 10mbit; wiber status
              wiber slow n2 --rate 500kbit
              wiber slow n3 --disk-delay 1h    # a disk that hangs
            """,
            [delay, rate, disk],
            (client, node, context) => client.SlowAsync(
                node,
                new NodeSlowdown
                {
                    LinkDelayMs = context.Arguments.GetValue(delay) ?? 0,
                    LinkBitsPerSecond = context.Arguments.GetValue(rate) ?? 0,
                    DiskDelayMs = context.Arguments.GetValue(disk) ?? 0,
                },
                context.CancellationToken));
        verb.Validators.Add(result =>
        {
            if (result.GetResult(delay) is null && result.GetResult(rate) is null && result.GetResult(disk) is null)
            {
                result.AddError("specify --delay, --rate or --disk-delay, such as --delay 100ms --rate 10mbit");
            }
        });
        return verb;
    }

    public static Verb CreateSkew(CommandRunner runner)
    {
        static Option<long?> Direction(string name, string description) => new(name)
        {
            Description = description,
            HelpName = "TIME",
            CustomParser = QuantityRule.Time(name, TimeSpan.MillisecondsPerHour, "500ms or 10m"),
        };

        Option<long?> ahead = Direction("--ahead", "The time by which to set the clock ahead, up to 1h.");
        Option<long?> behind = Direction("--behind", "The time by which to set the clock back, up to 1h.");
        Verb verb = Create(
            runner,
            "skew",
            "Skew a node's wall clock to simulate a machine with the wrong time.",
            $"""
            Changes the wall clock that the node sees, but not the machine's. One skewed node among three is reported, and moves neither
            timestamps nor schedules. A majority that is skewed alike changes the cluster's time: work becomes due early, and
            timestamps stay ahead until `wiber time rewind`. The command replaces any previous skew of the node, and lasts until
            `wiber heal` or until the node restarts. A node accepts this command only from its own machine.
            {JsonNote}

            Examples:
              wiber skew n3 --ahead 10m; wiber time sync; wiber doctor
              wiber skew n2 --behind 5s
            """,
            [ahead, behind],
            (client, node, context) => client.SkewClockAsync(
                node,
                TimeSpan.FromMilliseconds(context.Arguments.GetValue(ahead) ?? -context.Arguments.GetValue(behind) ?? 0),
                context.CancellationToken));
        verb.Validators.Add(result =>
        {
            if (result.GetResult(ahead) is null == result.GetResult(behind) is null)
            {
                result.AddError("specify either --ahead or --behind, such as --ahead 10m");
            }
        });
        return verb;
    }

    public static Verb CreateHeal(CommandRunner runner) => Create(
        runner,
        "heal",
        "Undo wiber cut, wiber slow and wiber skew for a node.",
        $"""
        Heal the node that was named in that command. For example, after `wiber cut n1 --from n2`, heal n1, not n2.
        {JsonNote}

        Examples:
          wiber heal n1
        """,
        [],
        (client, node, context) => client.HealAsync(node, context.CancellationToken));

    private static Verb Create(
        CommandRunner runner,
        string name,
        string description,
        string notes,
        Option[] options,
        Func<WiberClient, Uri, CommandContext, Task<NodeIsolation>> change)
    {
        var verb = new Verb(name, description, notes);
        Argument<string> node = verb.AddArgument("NODE", "The node ID in cluster.toml, such as n1.");
        verb.AddOptions(options);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            NodeConfig found = CommandContext.FindNode(config, context.Arguments.GetRequiredValue(node));
            using WiberClient client = context.Connect(config);
            NodeIsolation result = await change(client, found.ClientUri, context);
            context.Output.WriteLine(context.IsJson ? JsonLine.Of(result) : Describe(result) + DescribeClock(result));
            return ExitCode.Done;
        });
        return verb;
    }

    private static string DescribeClock(NodeIsolation node) =>
        node.ClockSkewMs == 0 ? "" : $"; its clock is {ClockSkew.Describe(node.ClockSkewMs)}";

    private static string Describe(NodeIsolation node) => (string.Join(", ", node.IsolatedFrom), node.Slowdown) switch
    {
        ("", null) => $"{node.Node} is not cut off from any node, and is not slowed",
        ("", var slowdown) => $"{node.Node} is slowed ({slowdown})",
        (var peers, null) => $"{node.Node} is cut off from {peers}",
        var (peers, slowdown) => $"{node.Node} is cut off from {peers}, and is slowed ({slowdown})",
    };
}
