using System.CommandLine;
using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Protocol.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber up</c>: starts what does not run and waits for a leader.</summary>
internal static class UpVerb
{
    private const string NewClusterOption = "--new-cluster";
    private const string SlowMotionOption = "--slow-motion";
    private const string AcceptClusterOption = "--accept-cluster";

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(15);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("up", "Start the nodes of this machine, and wait until they are ready.", """
            Running nodes are not affected, so the command is safe to run twice. The nodes keep running after the command exits;
            stop them with `wiber down`. --monitor then runs `wiber monitor`, and --web runs `wiber gateway`. With --json, prints
            the cluster status, like `wiber status --json`.

            If cluster.toml has no id and no node has data, the command creates the cluster. In the admin directory of `wiber setup`,
            it starts no nodes: it waits until all of them respond, creates the cluster once, and records its id in cluster.toml.
            Clients of that file reject any other cluster, even a restored one, until you run it with --accept-cluster.

            The command waits until /readyz succeeds on each local member. It gives up after 15 seconds without progress, or
            after --timeout (at least 15), and exits with 3; the nodes keep running. It only warns about a member if a majority
            is ready, a disk is full, this host has no token, or no node is ready while a node on another host is down.
            With --new-cluster, it exits with 3 until a cluster exists, so with several hosts only the last one succeeds.

            Examples:
              wiber up
              wiber up --monitor
              wiber init && wiber up --slow-motion --monitor
              wiber up --web                 # then open http://localhost:8080
              wiber up --config /srv/wiber/cluster.toml
              wiber up --json | jq -r .leader
            """);
        var monitor = new Option<bool>("--monitor") { Description = "Open the full-screen monitor after starting the nodes." };
        var web = new Option<bool>("--web") { Description = "Serve the web dashboard after starting the nodes, until Ctrl+C." };
        var newCluster = new Option<bool>(NewClusterOption)
        {
            Description = "Create a new, empty cluster if no node has data, even if one was created before. It deletes no data.",
        };
        verb.AddOptions(monitor, web, newCluster);
        verb.Options.Add(new Option<bool>(AcceptClusterOption)
        {
            Description = "Record the id of the running cluster in cluster.toml, as after a restore. It starts no nodes.",
        });
        verb.Options.Add(new Option<bool>(SlowMotionOption)
        {
            Description = "Write long Raft timeouts to the cluster.toml of a new cluster, so that you can watch its elections.",
        });
        GatewayPlace place = GatewayPlace.AddTo(verb);
        runner.Bind(verb, async context =>
        {
            if (context.Arguments.GetValue(web))
            {
                return await ServeAsync(context, context.Arguments.GetValue(monitor), place);
            }

            if (!context.Arguments.GetValue(monitor))
            {
                return await RunAsync(context, requiresReadiness: true);
            }

            // Said before anything is started.
            MonitorVerb.RequireTerminal(context);
            await RunAsync(context);
            await context.Output.FlushAsync(context.CancellationToken);
            return await MonitorVerb.RunAsync(context);
        });
        return verb;
    }

    private static async Task<int> ServeAsync(CommandContext context, bool hasMonitor, GatewayPlace place)
    {
        if (hasMonitor)
        {
            throw new CommandException(
                ExitCode.Usage, "--monitor and --web cannot be used together; run `wiber gateway` in a second terminal");
        }

        await RunAsync(context);
        await context.Output.FlushAsync(context.CancellationToken);
        return await GatewayVerb.RunAsync(context, place);
    }

    /// <summary>The monitor and the dashboard do not require readiness, because they show what is wrong.</summary>
    private static async Task<int> RunAsync(CommandContext context, bool requiresReadiness = false)
    {
        ClusterConfig config = context.LoadConfig();
        if (context.Arguments.GetValue<bool>(SlowMotionOption))
        {
            SlowMotion.Apply(config);
            config = context.LoadConfig();
        }

        // Scripts pass a short --timeout for requests, which must not cut an election short.
        TimeSpan timeout = context.HasTimeout && context.Timeout > LeaderTimeout ? context.Timeout : LeaderTimeout;
        var control = new ClusterControl(config) { AllowsNewCluster = context.Arguments.GetValue<bool>(NewClusterOption) };
        var creation = new ClusterCreation(config, context.ClientOptions, timeout)
        {
            AllowsNewCluster = control.AllowsNewCluster,
            AcceptsCluster = context.Arguments.GetValue<bool>(AcceptClusterOption),
        };
        if (creation.Applies)
        {
            Print(context, await creation.RunAsync(context.Error.WriteLine, context.CancellationToken));
            return ExitCode.Done;
        }

        IReadOnlyList<StartedNode> nodes = await control.StartAsync(context.CancellationToken);
        ClusterControl.ThrowIfOtherCluster(nodes);
        ReportBefore(context, nodes);
        using WiberClient client = context.Connect(config);
        string[] others = [.. config.Nodes.Select(node => node.Id).Except(nodes.Select(node => node.Node.Id))];
        if (others.Length > 0)
        {
            context.Error.WriteLine($"on other hosts: {string.Join(", ", others)}");
        }

        var deadline = new StartDeadline(timeout, isFixed: context.HasTimeout || !requiresReadiness, TimeProvider.System);
        var readiness = new ReadinessWait(config, client, context.Error.WriteLine);
        await readiness.RunAsync(nodes, context.CancellationToken);
        bool isHost = others.Length > 0 || control.IsHostWithoutToken(client);
        bool hasMajority = nodes.Count(node => node.Error is null) > config.Nodes.Count / 2;
        ClusterStatus status;
        do
        {
            status = isHost
                ? await control.WaitOnHostAsync(client, deadline.Remaining, context.CancellationToken)
                : await ClusterControl.WaitForLeaderAsync(client, hasMajority ? deadline.Remaining : TimeSpan.Zero, context.CancellationToken);
        }
        while (status.Leader is null && deadline.Extend(status));

        Print(context, status);
        ThrowFailure(context, control.LookAgain(nodes));
        if (!isHost && status.Leader is null)
        {
            throw NoLeader(config, timeout);
        }

        string[] unready = requiresReadiness ? await readiness.FindUnreadyAsync(nodes, status, deadline, context.CancellationToken) : [];
        if (control.AllowsNewCluster)
        {
            await readiness.RequireClusterAsync(nodes, status, context.CancellationToken);
        }

        return unready.Length == 0 ? ExitCode.Done : throw new CommandException(
            ExitCode.NoLeader,
            string.Join(Environment.NewLine, ["these nodes are running, but did not become ready in time:", .. unready]));
    }

    /// <summary>The first failure ends the verb and is told by that.</summary>
    private static void ThrowFailure(CommandContext context, IReadOnlyList<StartedNode> nodes)
    {
        NodeStartException[] failures = [.. nodes.Select(node => node.Error).OfType<NodeStartException>()];
        foreach (NodeStartException failure in failures.Skip(1))
        {
            context.Error.WriteLine($"wiber: {failure.LocalMessage}");
        }

        if (failures.Length > 0)
        {
            throw failures[0];
        }
    }

    private static void ReportBefore(CommandContext context, IReadOnlyList<StartedNode> nodes)
    {
        string[] running = nodes.Where(node => node.Before != NodeRunState.Down).Select(node => node.Node.Id).ToArray();
        if (running.Length > 0)
        {
            context.Error.WriteLine($"already running: {string.Join(", ", running)}");
        }

        foreach (StartedNode node in nodes.Where(node => node.Before == NodeRunState.Suspended))
        {
            context.Error.WriteLine($"{node.Node.Id} is suspended; run `wiber restart {node.Node.Id}` to recover it");
        }
    }

    private static void Print(CommandContext context, ClusterStatus status)
    {
        if (context.IsJson)
        {
            context.Output.WriteLine(JsonLine.Of(status));
            return;
        }

        context.Print(ClusterStatusText.Short(status, context.Palette));
        if (status.Leader is not null)
        {
            context.Output.WriteLine();
            context.Output.WriteLine("next: wiber send chat \"hello\"    wiber queue create mail    wiber down");
        }
    }

    private static CommandException NoLeader(ClusterConfig config, TimeSpan timeout) => new(
        ExitCode.NoLeader,
        $"no leader was elected within {timeout.TotalSeconds:0} s; see the node logs: "
        + string.Join(", ", config.Nodes.Select(node => NodeFiles.ConsoleLog(node.DataDirectory))));
}
