using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber node accept-loss</c>. The request is a file, because a node that cannot open its data cannot check tokens.</summary>
internal static class AcceptLossVerb
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("accept-loss", "Let a node that waits in recovery continue without the end of its log.", """
            This can lose acknowledged messages. First start every node that may still have them. `wiber doctor` shows what is at
            stake, and this command with its arguments. Works only on the node's host, with write access to its data folder.

            The exit code is 0 if the node accepts the request within --timeout. It is 1 if the node is not running, is not waiting,
            or names another entry. The request is then withdrawn.
            With --json: {"id", "outcome": "accepted", "pid"}.

            Examples:
              wiber node accept-loss n1 --after 4711
            """);
        Argument<string> id = verb.AddArgument("ID", "The node ID.");
        var after = new Option<long?>("--after")
        {
            Description = "The last log entry that the node keeps.",
            HelpName = "N",
            Required = true,
            CustomParser = NumberRule.Whole("--after", 0, long.MaxValue),
        };
        verb.Options.Add(after);
        runner.Bind(verb, context => RunAsync(
            context,
            CommandContext.FindNode(context.LoadConfig(), context.Arguments.GetRequiredValue(id)),
            context.Arguments.GetValue(after)!.Value));
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context, NodeConfig node, long after)
    {
        // This throws for a folder that the user cannot read, which would otherwise look like that of a stopped node.
        NodePidFile? process = NodePidFile.TryReadCurrent(node.DataDirectory);

        // A node in a container has no visible process.
        string lockFile = NodeFiles.LockFile(node.DataDirectory);
        if (process is null && !(File.Exists(lockFile) && NodeLock.IsHeld(node.DataDirectory)))
        {
            throw new CommandException(
                ExitCode.Failed, $"no node is running in {node.DataDirectory}; run this command on the host of {node.Id} while it waits");
        }

        // A request also disappears if the folder is deleted or unmounted, or when the next process starts.
        string request = Path.Combine(node.DataDirectory, NodeFiles.AcceptedLossPrefix + after.ToString(CultureInfo.InvariantCulture));
        if (!await TryDeliverAsync(request, context.Timeout, context.CancellationToken)
            || !File.Exists(lockFile) || process?.IsCurrent() == false)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"{node.Id} did not accept the loss of the entries after {after}, so the request was withdrawn; "
                + "run wiber doctor to see whether the node is waiting, and which entry it names");
        }

        context.Output.WriteLine(context.IsJson
            ? JsonLine.Of(new NodeActionResult(node.Id, "accepted", process?.Pid))
            : $"{node.Id} accepted the loss of its log entries after {after}");
        return ExitCode.Done;
    }

    private static async Task<bool> TryDeliverAsync(string request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            File.OpenHandle(request, FileMode.CreateNew, FileAccess.Write, FileShare.Delete).Dispose();
        }
        catch (IOException) when (File.Exists(request))
        {
            // Another command's withdrawal would look like the node's confirmation.
            throw new CommandException(ExitCode.Failed, $"the same request is pending; if no other command is running, delete {request}");
        }

        try
        {
            long start = Stopwatch.GetTimestamp();
            while (File.Exists(request) && Stopwatch.GetElapsedTime(start) < timeout)
            {
                await Task.Delay(PollInterval, cancellationToken);
            }

            return !File.Exists(request);
        }
        finally
        {
            // A request that remained would accept a later loss.
            File.Delete(request);
        }
    }
}
