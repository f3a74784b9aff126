using System.CommandLine;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Demo;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber demo</c>: a cluster that loses its leader while publishing, checked to the last message.</summary>
internal static class DemoVerb
{
    private static readonly TimeSpan DemoTimeout = TimeSpan.FromSeconds(60);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb(
            "demo", "Kill the leader of a temporary cluster, and verify 1,000 messages.", """
            Uses free ports and a temporary directory. It does not read cluster.toml or affect a running cluster. It verifies that
            every acknowledged message is stored on every node exactly once, unchanged, at its acknowledged offset and in producer
            order, and that all nodes have the same log. Otherwise it lists the differences and exits with code 1. The demo takes a
            few seconds, and stops its nodes and deletes its directory even if it is interrupted.

            Examples:
              wiber demo
              wiber demo --keep           keep the directory, to inspect the nodes' logs and files
              wiber demo --json | jq .failoverMs
            """);
        var keep = new Option<bool>("--keep") { Description = "Keep the temporary directory. The nodes are still stopped." };
        verb.Options.Add(keep);
        runner.Bind(verb, context => RunAsync(context, context.Arguments.GetValue(keep)));
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context, bool isKept)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        deadline.CancelAfter(DemoTimeout);
        DemoDocument demo;
        await using (var cluster = new DemoCluster(isKept))
        {
            if (isKept)
            {
                context.Error.WriteLine(
                    $"the directory is kept; to start the cluster again, run `wiber up --config {cluster.Config.FilePath}`");
            }

            try
            {
                demo = await new DemoRun(cluster, MemberVerbs.ProgressOf(context)).RunAsync(deadline.Token);
            }
            catch (OperationCanceledException) when (!context.CancellationToken.IsCancellationRequested)
            {
                throw new CommandException(ExitCode.NoLeader, $"the demo did not finish within {DemoTimeout.TotalSeconds:0} s; "
                    + "check the machine's load, then run it again");
            }
        }

        Print(context, demo);
        return demo.Passed ? ExitCode.Done : ExitCode.Failed;
    }

    private static void Print(CommandContext context, DemoDocument demo) =>
        context.Print(context.IsJson ? [JsonLine.Of(demo)] : DemoText.Of(demo, context.Palette));
}
