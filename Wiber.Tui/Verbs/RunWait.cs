using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber jobs wait</c> for whole runs.</summary>
internal static class RunWait
{
    public static async Task<int> RunAsync(
        CommandContext context, WiberClient client, string? queue, JobSelection selection, TimeSpan? timeout)
    {
        IReadOnlyList<RunSummary> runs;
        using (var progress = new ProgressLine(context.Streams))
        {
            var watch = new RunWatch(client, progress.Show) { Warn = progress.Warn };
            runs = queue is null
                ? [await watch.WaitAsync(ReadRun(context, selection), timeout, context.CancellationToken)]
                : await watch.WaitAsync(
                    queue, await ReadJobsAsync(context, client, queue, selection), timeout, context.CancellationToken);
        }

        foreach (RunSummary run in runs)
        {
            context.Output.WriteLine(context.IsJson ? JsonLine.Of(run) : JobsText.Describe(run));
            if (!context.IsJson && run.Dead > 0)
            {
                await PrintDeadJobsAsync(context, client, run);
            }
        }

        return runs.All(run => run.Done == run.Total) ? ExitCode.Done : ExitCode.Failed;
    }

    private static string ReadRun(CommandContext context, JobSelection selection) =>
        selection.ReadFilter(context.Arguments) is var filter && filter with { Run = null } == default
            ? filter.Run!
            : throw new CommandException(
                ExitCode.Usage, "a wait for a whole run has no other filters; to use them, specify QUEUE");

    /// <summary>An empty selection is an error, because it would look like a run that is done.</summary>
    private static async Task<JobRange[]> ReadJobsAsync(
        CommandContext context, WiberClient client, string queue, JobSelection selection) =>
        selection.IsEmpty(context.Arguments, queue)
            ? throw new CommandException(ExitCode.Usage, "--whole-run needs the jobs, or a filter such as --state")
            : await selection.ReadAsync(client, context, queue).SelectMany(page => page).Select(job => job.ToRange())
                .ToArrayAsync(context.CancellationToken) is [_, ..] jobs
            ? jobs
            : throw new CommandException(ExitCode.Failed, $"queue {queue} has no matching job");

    private static async Task PrintDeadJobsAsync(CommandContext context, WiberClient client, RunSummary run)
    {
        string dead = JobStatus.Dead.ToName();
        JobPage page;
        try
        {
            page = await client.GetRunAsync(run.Id, dead, after: null, JobsVerb.TableRows, context.CancellationToken);
        }
        catch (WiberApiException error)
            when (error.Code == WiberErrorCodes.UnknownJob && ParentJob.Split(run.Id) is var (queue, id))
        {
            // A job without children is a run only for this wait.
            page = await client.GetJobsAsync(queue, dead, id: id, cancellationToken: context.CancellationToken);
        }

        var printer = new JobPrinter(context, needsQueue: true);
        printer.Add(page.Jobs);
        printer.Finish();
        if (run.Dead > printer.Count)
        {
            context.Error.WriteLine(
                $"wiber: for all {run.Dead} dead jobs, see: wiber jobs --run {ShellQuote.Sh(run.Id)} --state dead");
        }
    }
}
