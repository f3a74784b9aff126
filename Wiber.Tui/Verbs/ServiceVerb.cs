using System.CommandLine;
using Wiber.Client.Configuration;
using Wiber.Client.Services;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber service install|uninstall|status</c>: nodes that the system starts.</summary>
internal static class ServiceVerb
{
    private const string NodesNote = "Without NODE, applies to every node in cluster.toml whose address belongs to this machine.";

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("service", "Run nodes as system services that restart after a failure.", """
            Each node becomes a systemd unit or a Windows service, such as wiber@n1. If another cluster has that name, a suffix is
            added. Do not combine services with `wiber up` or `wiber start`, which start their own processes. A service runs its own
            copy of the executable, which is updated only when you install the service again.

            Examples:
              sudo wiber service install        all local nodes; on Windows, use an elevated terminal
              wiber service install n1 --user   a per-user service
              wiber service install --print     dry run
              wiber service status
            """);
        verb.Subcommands.Add(CreateInstall(runner));
        verb.Subcommands.Add(CreateUninstall(runner));
        verb.Subcommands.Add(CreateStatus(runner));
        return verb;
    }

    private static Verb CreateInstall(CommandRunner runner)
    {
        var verb = new Verb("install", "Install nodes as services and start them.", $"""
            {NodesNote}
            An existing service is reinstalled. With --json, prints one line per node: {"{\"id\", \"service\", \"state\"}"}.

            Examples:
              sudo wiber service install n1
              wiber service install --user      # use loginctl enable-linger to keep it running after you log out
            """);
        var print = new Option<bool>("--print") { Description = "Show the files and commands without writing or running them." };
        verb.Options.Add(print);
        Bind(runner, verb, async (context, services, nodes) =>
        {
            foreach (NodeConfig node in nodes)
            {
                if (context.Arguments.GetValue(print))
                {
                    context.Output.Write(services.Describe(node));
                    continue;
                }

                await services.InstallAsync(node, context.CancellationToken);
                await TellAsync(context, services, node);
            }
        });
        return verb;
    }

    private static Verb CreateUninstall(CommandRunner runner)
    {
        var verb = new Verb("uninstall", "Stop and remove the services of nodes.", $"""
            {NodesNote}
            The data is kept, and is available again after `wiber up`.

            Examples:
              sudo wiber service uninstall n1
            """);
        Bind(runner, verb, async (context, services, nodes) =>
        {
            foreach (NodeConfig node in nodes)
            {
                await services.UninstallAsync(node, context.CancellationToken);
                await TellAsync(context, services, node);
            }
        });
        return verb;
    }

    private static Verb CreateStatus(CommandRunner runner)
    {
        var verb = new Verb("status", "Show the service state of each node, as reported by the service manager.", $"""
            {NodesNote}
            For the state of the cluster, use `wiber status`. With --json, prints one line per node: {"{\"id\", \"service\", \"state\"}"}.

            Examples:
              wiber service status
            """);
        Bind(runner, verb, async (context, services, nodes) =>
        {
            foreach (NodeConfig node in nodes)
            {
                await TellAsync(context, services, node);
            }
        });
        return verb;
    }

    private static void Bind(
        CommandRunner runner, Verb verb, Func<CommandContext, ServiceManager, IReadOnlyList<NodeConfig>, Task> run)
    {
        var chosen = new Argument<string[]>("NODE")
        {
            Description = "Node IDs in cluster.toml, such as n1.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var user = new Option<bool>("--user") { Description = "Use per-user systemd units, which do not require root." };
        verb.Arguments.Add(chosen);
        verb.Options.Add(user);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = context.LoadConfig();
            string[] ids = context.Arguments.GetValue(chosen) ?? [];
            ServiceManager services = ServiceManager.Of(config, context.Arguments.GetValue(user));
            await run(context, services, ids.Length > 0 ? SetupVerbs.FindNodes(config, ids) : services.FindLocalNodes());
            return ExitCode.Done;
        });
    }

    private static async Task TellAsync(CommandContext context, ServiceManager services, NodeConfig node)
    {
        string state = await services.FindStateAsync(node, context.CancellationToken) ?? "none";
        context.Output.WriteLine(context.IsJson
            ? JsonLine.Of(new ServiceDocument(node.Id, services.NameOf(node), state))
            : $"{node.Id} {services.NameOf(node)} {state}");
    }
}
