using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber cut|heal NODE</c>: break the network between nodes, and mend it.</summary>
internal static class IsolationVerbs
{
    private const string JsonNote = """
        With --json: {"node", "isolatedFrom": [ids]}.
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
            from,
            (client, node, context) =>
                client.IsolateAsync(
                    node, context.Arguments.GetValue(from) is { Length: > 0 } peers ? peers : null, context.CancellationToken));
    }

    public static Verb CreateHeal(CommandRunner runner) => Create(
        runner,
        "heal",
        "Reconnect a node that was isolated with wiber cut.",
        $"""
        Heal the node that was named in `wiber cut`. For example, after `wiber cut n1 --from n2`, heal n1, not n2.
        {JsonNote}

        Examples:
          wiber heal n1
        """,
        null,
        (client, node, context) => client.HealAsync(node, context.CancellationToken));

    private static Verb Create(
        CommandRunner runner,
        string name,
        string description,
        string notes,
        Option? option,
        Func<WiberClient, Uri, CommandContext, Task<NodeIsolation>> change)
    {
        var verb = new Verb(name, description, notes);
        var node = new Argument<string>("NODE") { Description = "The node ID in cluster.toml, such as n1." };
        verb.Arguments.Add(node);
        if (option is not null)
        {
            verb.Options.Add(option);
        }

        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            NodeConfig found = CommandContext.FindNode(config, context.Arguments.GetRequiredValue(node));
            using WiberClient client = context.Connect(config);
            NodeIsolation result = await change(client, found.ClientUri, context);
            context.Output.WriteLine(context.IsJson ? JsonLine.Of(result) : Describe(result));
            return ExitCode.Done;
        });
        return verb;
    }

    private static string Describe(NodeIsolation node) => node.IsolatedFrom is { Count: > 0 } peers
        ? $"{node.Node} is cut off from {string.Join(", ", peers)}"
        : $"{node.Node} is not cut off from any node";
}
