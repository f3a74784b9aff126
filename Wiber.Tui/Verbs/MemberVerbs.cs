using System.CommandLine;
using Wiber.Admin.Members;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber node add|remove|list</c>: who belongs to the cluster.</summary>
internal static class MemberVerbs
{
    private const string ResultNote = """
        With --json: {"id", "outcome": "added|removed|was_no_member", "role", "pid", "dataDirectory"}. Progress is then written
        to standard error.
        """;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("node", "Add, remove and list the nodes of a running cluster.", """
            Examples:
              wiber node add n4
              wiber node remove n1
              wiber node list
            """);
        verb.Subcommands.Add(CreateAdd(runner));
        verb.Subcommands.Add(CreateRemove(runner));
        verb.Subcommands.Add(CreateList(runner));
        verb.Subcommands.Add(AcceptLossVerb.Create(runner));
        return verb;
    }

    /// <summary>Prints each line at once: to standard output, or to standard error if the result is JSON.</summary>
    public static Action<string> ProgressOf(CommandContext context) => line =>
    {
        TextWriter writer = context.IsJson ? context.Error : context.Output;
        writer.WriteLine(line);
        writer.Flush();
    };

    private static Verb CreateAdd(CommandRunner runner)
    {
        var verb = new Verb("add", "Add a node to the running cluster.", $"""
            Appends the node to cluster.toml, starts it, asks the leader to add it, and waits until it has caught up and become a
            voter. If cluster.toml already defines the node, that definition is used. If the cluster rejects the change,
            cluster.toml is restored and the node is stopped. Only one node can be added or removed at a time.
            In the directory of `wiber setup`, the command writes the node's bundle, and waits until you install it on its host.
            {ResultNote}

            Examples:
              wiber node add n4
              wiber node add n4 --host d.example.org
              wiber node add n4 --learner
              wiber node add n4 --host 10.0.0.4 --port 9101 --no-start      already running on another machine
            """);
        Argument<string> id = verb.AddArgument("ID", "The ID of the new node.");
        var host = new Option<string?>("--host")
        {
            Description = "The host name or IP address of the node. Default: the host of the last node.",
            HelpName = "HOST",
        };
        Option<int?> port = NumberOption.Port("--port", "The client port. Default: the next free port after those of the other nodes.");
        Option<int?> peerPort = NumberOption.Port("--peer-port", "The port for traffic between nodes. Default: the client port plus 1000.");
        Option<int?> kafkaPort = NumberOption.Port(
            "--kafka-port", "The port for Kafka clients. Default: chosen if other nodes have one, except with --no-start.");
        var learner = new Option<bool>("--learner") { Description = "Add a learner, which replicates and serves reads but never votes." };
        var noStart = new Option<bool>("--no-start") { Description = "Do not start the node, because it is already running." };
        verb.AddOptions(host, port, peerPort, kafkaPort, learner, noStart);
        runner.Bind(verb, context =>
        {
            var request = new NewNodeRequest(
                context.Arguments.GetRequiredValue(id),
                context.Arguments.GetValue(host),
                context.Arguments.GetValue(port),
                context.Arguments.GetValue(peerPort),
                context.Arguments.GetValue(learner),
                context.Arguments.GetValue(noStart))
            {
                KafkaPort = context.Arguments.GetValue(kafkaPort),
            };
            return ReportAsync(context, tell => new NodeAddition(
                context.LoadConfig(), context.ClientOptions, request, tell).RunAsync(context.CancellationToken));
        });
        return verb;
    }

    private static Verb CreateRemove(CommandRunner runner)
    {
        var verb = new Verb("remove", "Remove a node from the running cluster.", $"""
            Asks the leader to remove the node, stops its process if it runs on this machine, and removes it from cluster.toml. If
            the node is the leader, it transfers leadership first. Its files are not deleted. The command fails unless a majority of
            the remaining nodes is up and has a complete archive. A node on another host keeps running until you stop it there.
            {ResultNote}

            Examples:
              wiber node remove n4
              wiber node remove $(wiber status --json | jq -r .leader)
            """);
        Argument<string> id = verb.AddArgument("ID", "The node ID.");
        runner.Bind(verb, context => ReportAsync(
            context,
            tell => new NodeRemoval(
                context.LoadConfig(),
                context.ClientOptions,
                context.Arguments.GetRequiredValue(id),
                tell).RunAsync(context.CancellationToken)));
        return verb;
    }

    private static Verb CreateList(CommandRunner runner)
    {
        var verb = new Verb("list", "List the members of the cluster.", """
            Shows the membership recorded in the cluster's log, which can differ from cluster.toml. The leader is marked with *.
            ROLE is voter, joining (becomes a voter when it has caught up) or learner (never votes). MATCH is the last log index
            that the leader knows is replicated to the node. ACTIVE shows whether the leader has heard from the node recently. DISK
            changes when a node restarts without its data.
            With --json: {"cluster", "node", "leader", "index", "committed", "commitIndex", "nodes": [{"id", "disk", "role", "host",
            "port", "peerPort", "url", "matchIndex", "active"}]}.

            Examples:
              wiber node list
              wiber node list --json | jq -r '.nodes[].id'
            """);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            using WiberClient client = await context.ConnectToLeaderAsync(config);
            MemberList members = await client.GetMembersAsync(context.CancellationToken);
            context.Print(context.IsJson ? [JsonLine.Of(members)] : MembersText.Of(members, config, context.Palette));
            return ExitCode.Done;
        });
        return verb;
    }

    private static async Task<int> ReportAsync(CommandContext context, Func<Action<string>, Task<MemberChangeResult>> run)
    {
        MemberChangeResult result = await run(ProgressOf(context));
        if (context.IsJson)
        {
            context.Output.WriteLine(JsonLine.Of(result));
        }

        return ExitCode.Done;
    }
}
