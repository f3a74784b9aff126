using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Lifecycle;
using Wiber.Client.Problems;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber reclaim</c>: removes deleted and expired messages from the files of all nodes.</summary>
internal static class ReclaimVerb
{
    private const double WaitSecondsDefault = 600;
    private const double WaitSecondsMax = 86_400;
    private const int ConcurrentDeletes = 32;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("reclaim", "Remove deleted and expired messages from the files of all nodes now.", """
            Nodes free space by themselves when that is cheap. This command frees all of it, and waits until every running
            node has finished. Afterwards, the payload of a message that was removed before is in no file of those nodes. Readable
            messages are not affected. A node that is down is listed, and completes the reclaim after it has started. The
            exit code is 3 if a running node did not finish in time. The command requires the admin role.
            With --json: {"freedBytes", "nodes": [{"node", "outcome": "reclaimed|down|unfinished", "freedBytes", "diskBytes",
            "problem"}]}.

            Examples:
              wiber topics delete imports && wiber reclaim
              wiber reclaim --wait 3600
              wiber reclaim --accept-loss orders/0:1200-1263
            """);
        var wait = new Option<double>("--wait")
        {
            Description = "How long to wait for the nodes. They continue after the command has ended.",
            HelpName = "SECONDS",
            DefaultValueFactory = _ => WaitSecondsDefault,
            CustomParser = NumberRule.Seconds("--wait", 0, WaitSecondsMax),
        };
        var acceptLoss = new Option<string[]>("--accept-loss")
        {
            Description = "First delete these messages, which must be corrupt on every node. `wiber doctor` lists the ranges.",
            HelpName = "RANGE",
            Arity = ArgumentArity.OneOrMore,
            AllowMultipleArgumentsPerToken = true,
        };
        verb.AddOptions(wait, acceptLoss);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = context.Connect(await context.LoadClusterAsync());
            if (context.Arguments.GetValue(acceptLoss) is [_, ..] ranges)
            {
                await AcceptLossAsync(context, client, ranges);
            }

            var timeout = TimeSpan.FromSeconds(context.Arguments.GetValue(wait));
            return Print(context, await ProgressLine.RunAsync(
                context.Streams, report => new SpaceReclaim(client, report).RunAsync(timeout, context.CancellationToken)));
        });
        return verb;
    }

    private static async Task AcceptLossAsync(CommandContext context, WiberClient client, string[] accepted)
    {
        UnrecoverableRange[] lost = UnrecoverableRange.FindAll(await client.GetClusterStatusAsync(context.CancellationToken));
        if (accepted.Except(lost.Select(range => range.ToString())).FirstOrDefault() is { } other)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"{other} is not a range that every node reports as corrupt, so nothing was deleted; "
                    + "start all nodes, and specify a range that `wiber doctor` lists");
        }

        foreach (UnrecoverableRange range in lost.Where(range => accepted.Contains(range.ToString())))
        {
            var options = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentDeletes, CancellationToken = context.CancellationToken };
            await Parallel.ForAsync(range.First, range.Last + 1, options, async (offset, token) =>
            {
                try
                {
                    await client.DeleteMessageAsync(range.Topic, range.Partition, offset, token);
                }
                catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownMessage)
                {
                    // It has expired already.
                }
            });
            context.Error.WriteLine($"deleted {range}");
        }
    }

    private static int Print(CommandContext context, IReadOnlyList<NodeReclaim> nodes)
    {
        var table = new TextTable("node", "outcome", ">freed", ">disk");
        foreach (NodeReclaim node in nodes)
        {
            table.Add(
                new Cell(node.Node),
                new Cell(node.Outcome, node.Problem is null ? Tone.Good : Tone.Warning),
                Cell.OfBytes(node.FreedBytes),
                Cell.OfBytes(node.DiskBytes));
        }

        var document = new ReclaimDocument(nodes.Sum(node => node.FreedBytes ?? 0), nodes);
        context.Print(context.IsJson ? [JsonLine.Of(document)] : table.Lines(context.Palette));
        foreach (NodeReclaim node in nodes.Where(node => node.Problem is not null))
        {
            context.Error.WriteLine(node.Outcome == NodeReclaim.Down
                ? $"wiber: {node.Node} is down and may still have removed messages; it erases them after it has started"
                : $"wiber: {node.Node} did not finish: {node.Problem}; check wiber doctor, then run wiber reclaim again");
        }

        return nodes.Any(node => node.Outcome == NodeReclaim.Unfinished) ? ExitCode.NoLeader : ExitCode.Done;
    }
}
