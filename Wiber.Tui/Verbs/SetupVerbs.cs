using System.CommandLine;
using Wiber.Admin.Setup;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Setup;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber setup</c>, <c>wiber bundle</c> and <c>wiber install</c>: a cluster on several hosts.</summary>
internal static class SetupVerbs
{
    public static Verb CreateSetup(CommandRunner runner)
    {
        var verb = new Verb("setup", "Prepare a cluster with TLS and tokens, for one node per host.", """
            Writes cluster.toml, the CA, the token file, an admin login (login.token) and one bundle per host to the current
            directory, or next to the file specified by --config. Copy each bundle to its host and run `wiber install` there. Then
            run `wiber up` in this directory, which creates the cluster. Keep the directory private, and manage the cluster from it.
            No file is overwritten.
            With --json: {"config", "authority", "authorityKey", "login", "bundles": [{"node", "host", "path"}]}.

            Examples:
              wiber setup a.example.org b.example.org c.example.org
              wiber setup 10.0.0.1 10.0.0.2 10.0.0.3 --name shop --kafka
            """);
        var defaults = new ClusterSetupOptions();
        Argument<string[]> hosts = verb.AddArgument<string[]>(
            "HOST", "The host names or IP addresses, for the nodes n1, n2 and so on.", ArgumentArity.OneOrMore);
        var name = new Option<string>("--name")
        {
            Description = "The cluster name.",
            HelpName = "NAME",
            DefaultValueFactory = _ => defaults.Name,
        };
        Option<int?> port = NumberOption.Port("--port", $"The client port; the peer port is 1000 higher. Default: {defaults.Port}.");
        var kafka = new Option<bool>("--kafka") { Description = "Serve Kafka clients on port 9092 of each host." };
        Option<int> days = CertVerb.DaysOption();
        verb.AddOptions(name, port, kafka, days);
        runner.Bind(verb, context =>
        {
            CreatedCluster created = ClusterSetup.Create(
                InitVerb.NewConfigPathOf(context) ?? ClusterConfig.DefaultFileName,
                context.Arguments.GetRequiredValue(hosts),
                new ClusterSetupOptions
                {
                    Name = context.Arguments.GetRequiredValue(name),
                    Port = context.Arguments.GetValue(port) ?? defaults.Port,
                    ServesKafka = context.Arguments.GetValue(kafka),
                    Days = context.Arguments.GetValue(days),
                });
            if (context.IsJson)
            {
                context.Output.WriteLine(SetupJson.Of(created));
            }
            else
            {
                context.Output.WriteLine($"wrote {created.Config}");
                context.Output.WriteLine($"wrote the CA key {created.AuthorityKey} and the admin login {created.Login}; keep both private");
                Print(context, created.Bundles);
                context.Output.WriteLine("then create the cluster: run `wiber up` in this directory");
            }

            return Task.FromResult(ExitCode.Done);
        });
        return verb;
    }

    public static Verb CreateBundle(CommandRunner runner)
    {
        var verb = new Verb("bundle", "Write new bundles, to replace a host or to distribute a changed cluster.toml.", """
            Run it in the directory of `wiber setup`. A bundle contains cluster.toml, the CA certificate, the token file, and a new
            key and certificate for its node. With --host, the node must be stopped, and cluster.toml is updated.
            With --json, prints one line per bundle: {"node", "host", "path"}.

            Examples:
              wiber bundle
              wiber bundle n2 --host d.example.org
            """);
        Argument<string[]> nodes = AddNodes(verb);
        var host = new Option<string?>("--host") { Description = "The new host of the node.", HelpName = "HOST" };
        Option<int> days = CertVerb.DaysOption();
        verb.AddOptions(host, days);
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = context.LoadConfig();
            string[] ids = context.Arguments.GetValue(nodes) ?? [];
            int validDays = context.Arguments.GetValue(days);
            if (context.Arguments.GetValue(host) is not { } newHost)
            {
                Print(context, ClusterSetup.WriteBundles(config, FindNodes(config, ids), validDays));
                return ExitCode.Done;
            }

            NodeConfig node = ids is [var id]
                ? CommandContext.FindNode(config, id)
                : throw new CommandException(ExitCode.Usage, "--host requires exactly one node, such as n2");
            using WiberClient client = context.Connect(config);
            WrittenBundle moved = await ClusterSetup.ReplaceHostAsync(
                config, client, node, newHost, validDays, text => context.Error.WriteLine($"wiber: {text}"),
                context.CancellationToken);
            Print(context, [moved]);
            return ExitCode.Done;
        });
        return verb;
    }

    public static Verb CreateInstall(CommandRunner runner)
    {
        var verb = new Verb("install", "Install a bundle on this host and start its node.", """
            Writes the node's files next to the cluster.toml specified by --config. The default is the current directory, and for a
            system service /etc/wiber or C:\ProgramData\Wiber. Installing again replaces the files, keeps the data, and restarts
            the node. It never creates a cluster; `wiber up` in the admin directory does that. Delete the bundle afterwards, because
            it contains the node's private key. A bundle that is older than the installed certificate is rejected.
            With --json: {"id", "config", "dataDirectory", "service", "pid"}. Progress is then written to standard error.

            Examples:
              sudo wiber install n1.wiberbundle --service
              wiber install n1.wiberbundle --restore last.wiberbackup --as replacement --keep-tokens admin,shop
            """);
        Argument<string> bundle = verb.AddArgument("BUNDLE", "A file from `wiber setup`, `wiber bundle` or `wiber node add`.");
        var service = new Option<bool>("--service")
        {
            Description = "Run the node as a system service. Requires root or an elevated terminal.",
        };
        var user = new Option<bool>("--user") { Description = "Run the node as a per-user systemd unit." };
        var restore = new Option<string?>("--restore")
        {
            Description = "Restore a backup before starting. Only for the first node, with an empty data directory.",
            HelpName = "FILE",
        };
        verb.AddOptions(service, user, restore);
        var restoreOptions = new RestoreArguments(verb);
        runner.Bind(verb, async context =>
        {
            var request = new InstallRequest(context.Arguments.GetRequiredValue(bundle))
            {
                ConfigPath = InitVerb.NewConfigPathOf(context),
                AsService = context.Arguments.GetValue(service) || context.Arguments.GetValue(user),
                ForUser = context.Arguments.GetValue(user),
                BackupPath = context.Arguments.GetValue(restore),
                RestoreOptions = restoreOptions.Read(context.Arguments),
            };
            InstalledNode node = await new NodeInstallation(request, MemberVerbs.ProgressOf(context)).RunAsync(context.CancellationToken);
            if (context.IsJson)
            {
                context.Output.WriteLine(SetupJson.Of(node));
            }

            return ExitCode.Done;
        });
        return verb;
    }

    public static Argument<string[]> AddNodes(Verb verb) =>
        verb.AddArgument<string[]>("NODE", "Node IDs in cluster.toml. Default: all nodes.", ArgumentArity.ZeroOrMore);

    /// <summary>The nodes with these IDs, or all nodes if there are no IDs.</summary>
    public static IReadOnlyList<NodeConfig> FindNodes(ClusterConfig config, string[]? ids) =>
        ids is { Length: > 0 } ? [.. ids.Select(id => CommandContext.FindNode(config, id))] : config.Nodes;

    private static void Print(CommandContext context, IReadOnlyList<WrittenBundle> bundles)
    {
        foreach (WrittenBundle bundle in bundles)
        {
            context.Output.WriteLine(context.IsJson
                ? SetupJson.Of(bundle)
                : $"copy {bundle.Path} to {bundle.Host}, and run there: wiber install {Path.GetFileName(bundle.Path)} --service");
        }
    }
}
