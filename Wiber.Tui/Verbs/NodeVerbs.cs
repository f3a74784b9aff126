using System.CommandLine;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Platform.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber start|stop|kill NODE</c>: steer one node.</summary>
internal static class NodeVerbs
{
    private const string JsonNote = """
        With --json: {"id", "outcome": "started|stopped|killed|was_up|was_down", "pid"}.
        """;

    public static Verb CreateStart(CommandRunner runner) => Create(runner, "start", "Start a node.", $"""
        Does nothing if the node is already running. Works only on the node's host. Waits up to 15 s for /readyz.
        {JsonNote}

        Examples:
          wiber start n1
        """, StartAsync);

    public static Verb CreateStop(CommandRunner runner) => Create(runner, "stop", "Stop a node gracefully.", $"""
        A node that does not stop within 10 seconds is killed. A node on another host is stopped over the API, which requires an
        admin token. It can be started again only on its host.
        {JsonNote}

        Examples:
          wiber stop n1
        """, StopAsync);

    public static Verb CreateKill(CommandRunner runner) => Create(
        runner, "kill", "Kill a node immediately (SIGKILL) to simulate a crash.", $"""
        No acknowledged message is lost. Works only on the node's host.
        {JsonNote}

        Examples:
          wiber kill n1; wiber status
          wiber kill $(wiber status --json | jq -r .leader)
        """, KillAsync);

    private static Verb Create(
        CommandRunner runner,
        string name,
        string description,
        string notes,
        Func<NodeControl, CancellationToken, Task<NodeActionResult>> act)
    {
        var verb = new Verb(name, description, notes);
        Argument<string> node = verb.AddArgument("NODE", "The node ID in cluster.toml, such as n1.");
        runner.Bind(verb, async context =>
        {
            ClusterConfig config = await context.LoadClusterAsync();
            NodeConfig found = CommandContext.FindNode(config, context.Arguments.GetRequiredValue(node));
            var control = new NodeControl(config, found, context.ConnectLazily(config));
            NodeActionResult result = await act(control, context.CancellationToken);
            if (result.Outcome == "started")
            {
                await control.WaitUntilReadyAsync(context.Error.WriteLine, context.CancellationToken);
            }

            string pid = result.Pid is null ? "" : $" (pid {result.Pid})";
            context.Output.WriteLine(
                context.IsJson ? JsonLine.Of(result) : $"{result.Id} {result.Outcome.Replace('_', ' ')}{pid}");
            return ExitCode.Done;
        });
        return verb;
    }

    private static async Task<NodeActionResult> StartAsync(NodeControl control, CancellationToken cancellationToken)
    {
        NodeRunState before = control.GetLocalState().State;
        int pid = await control.StartAsync(cancellationToken);
        return new NodeActionResult(control.Node.Id, before == NodeRunState.Down ? "started" : "was_up", pid);
    }

    private static async Task<NodeActionResult> StopAsync(NodeControl control, CancellationToken cancellationToken)
    {
        string outcome = await control.StopAsync(cancellationToken) switch
        {
            NodeStopOutcome.WasDown => "was_down",
            NodeStopOutcome.Stopped => "stopped",
            _ => "killed",
        };
        return new NodeActionResult(control.Node.Id, outcome, null);
    }

    private static async Task<NodeActionResult> KillAsync(NodeControl control, CancellationToken cancellationToken)
    {
        bool wasUp = await control.KillAsync(cancellationToken);
        return new NodeActionResult(control.Node.Id, wasUp ? "killed" : "was_down", null);
    }
}
