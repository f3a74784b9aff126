using System.CommandLine;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber service install|uninstall|status</c>: nodes that the system starts.</summary>
internal static class ServiceVerb
{
    private const string NodesNote = "Without NODE, applies to every node in cluster.toml whose address belongs to this machine.";

    private const string JsonNote = """
        With --json, prints one line per node: {"id", "service", "state", "account", "config", "dataDirectory", "program", "version"}.
        """;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("service", "Run nodes as system services that restart after a failure.", """
            Each node becomes a systemd unit or a Windows service, such as wiber@n1. If another cluster has that name, a suffix is
            added. `wiber start`, `stop`, `restart`, `up` and `down` then act through the service manager. A service runs its own
            copy of the executable, which `wiber service upgrade` replaces.

            Examples:
              sudo wiber service install        all local nodes; on Windows, use an elevated terminal
              wiber service install n1 --user   a per-user service
              wiber service install --print     dry run
              wiber service status
            """);
        verb.Subcommands.Add(CreateInstall(runner));
        verb.Subcommands.Add(CreateUpgrade(runner));
        verb.Subcommands.Add(CreateUninstall(runner));
        verb.Subcommands.Add(CreateStatus(runner));
        return verb;
    }

    public static Option<bool> CreateUser() => new("--user") { Description = "Use per-user systemd units, which do not require root." };

    private static Verb CreateInstall(CommandRunner runner)
    {
        var verb = new Verb("install", "Install nodes as services and start them.", $"""
            {NodesNote}
            An existing service is reinstalled. The cluster needs tokens, or allow_local_accounts = true under [security].
            {JsonNote}

            Examples:
              sudo wiber service install n1
              wiber service install --user      # use loginctl enable-linger to keep it running after you log out
            """);
        var print = new Option<bool>("--print") { Description = "Show the service definition without installing it." };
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

    private static Verb CreateUpgrade(CommandRunner runner)
    {
        var verb = new Verb("upgrade", "Upgrade the services of this machine to the installed version of Wiber.", $$"""
            Restarts one service at a time with the new executable, waits until its node is ready, and confirms the running
            version. Stops with exit code 1 at the first node that fails. No token is needed. The other nodes must be a
            majority, which only the second example checks. To upgrade a stopped cluster, use `wiber service install`.
            A cluster of a release before 0.8.0 must be stopped.
            The cluster needs tokens, or allow_local_accounts = true under [security].
            {{JsonNote}}

            Examples:
              sudo wiber service upgrade
              wiber restart --rolling --with 'ssh {host} sudo wiber service upgrade {id}'
            """);
        var timeout = new Option<double>("--node-timeout")
        {
            Description = "How many seconds a node may take to become ready after it has started.",
            HelpName = "SECONDS",
            DefaultValueFactory = _ => ServiceUpgrade.TimeoutDefault.TotalSeconds,
            CustomParser = NumberRule.Seconds("--node-timeout", 1, 86_400),
        };
        verb.Options.Add(timeout);
        Bind(runner, verb, async (context, services, nodes) =>
        {
            foreach (NodeConfig node in nodes)
            {
                string version = await new ServiceUpgrade(services, node, context.Error.WriteLine)
                    .RunAsync(TimeSpan.FromSeconds(context.Arguments.GetValue(timeout)), context.CancellationToken);
                await TellAsync(context, services, node, $"is ready and runs {version}");
            }
        }, prefersInstalled: true);
        return verb;
    }

    private static Verb CreateUninstall(CommandRunner runner)
    {
        var verb = new Verb("uninstall", "Stop and remove the services of nodes.", $"""
            {NodesNote}
            The data is kept, and is available again after `wiber up`. A system service's data then belongs to root.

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
            Exits with code 1 if a service has failed. For the state of the cluster, use `wiber status`.
            {JsonNote}

            Examples:
              wiber service status
            """);
        Bind(runner, verb, async (context, services, nodes) =>
        {
            var failures = new List<string>();
            foreach (NodeConfig node in nodes)
            {
                await TellAsync(context, services, node);
                if (await services.FindFailureAsync(node, context.CancellationToken) is { } failure)
                {
                    failures.Add(failure);
                }
            }

            if (failures.Count > 0)
            {
                throw new CommandException(ExitCode.Failed, string.Join(Environment.NewLine, failures));
            }
        });
        return verb;
    }

    private static void Bind(
        CommandRunner runner,
        Verb verb,
        Func<CommandContext, ServiceManager, IReadOnlyList<NodeConfig>, Task> run,
        bool prefersInstalled = false)
    {
        Argument<string[]> chosen = verb.AddArgument<string[]>(
            "NODE", "Node IDs in cluster.toml, such as n1.", ArgumentArity.ZeroOrMore);
        Option<bool> user = CreateUser();
        verb.Options.Add(user);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = context.LoadConfig();
            string[] ids = context.Arguments.GetValue(chosen) ?? [];
            ServiceManager services = ServiceManager.Choose(config, context.Arguments.GetValue(user));
            await run(context, services, ids.Length > 0 ? SetupVerbs.FindNodes(config, ids) : services.FindNodes(prefersInstalled));
            return ExitCode.Done;
        });
    }

    private static async Task TellAsync(CommandContext context, ServiceManager services, NodeConfig node, string? text = null)
    {
        string state = await services.FindStateAsync(node, context.CancellationToken) ?? "none";
        InstalledService? installed = services.FindRecord(node);
        var document = new ServiceDocument(node.Id, services.NameOf(node), state)
        {
            Account = installed?.Account,
            Config = installed?.ConfigPath,
            DataDirectory = installed?.DataDirectoryOf(node),
            Program = installed?.Program,
            Version = installed?.FindProcess(node)?.Version,
        };
        context.Output.WriteLine(context.IsJson ? JsonLine.Of(document) : $"{node.Id} {document.Service} {text ?? state}");
        if (services.DescribeOtherService(node) is { } other)
        {
            context.Error.WriteLine(other);
        }
    }
}
