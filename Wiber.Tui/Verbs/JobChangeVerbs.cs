using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber jobs cancel</c> and <c>wiber jobs retry</c>. They change each page of jobs before they read the next.</summary>
internal static class JobChangeVerbs
{
    private const int ErrorsMax = 100;

    public static Verb CreateCancel() => new("cancel", "Cancel jobs, even while they run.", """
        A running job is cancelling until its worker has stopped it. Other queues and groups still receive its message. The
        command also discards dead jobs. It fails if a job that you specify by JOB or --id is done or expired.
        With --run and no queue, it cancels the whole run, so that a job that waits for the run does not start.
        With --error or --cause, it states the number of jobs, asks in a terminal, and omits the jobs that fail later.

        Examples:
          wiber jobs cancel render intro outro
          wiber jobs cancel render --state retrying
          wiber jobs cancel --run nightly
        """);

    public static Verb CreateRetry() => new("retry", "Run retrying, postponed, delayed or dead jobs now.", """
        A dead job gets all of its attempts again. A job that is done, cancelled or expired cannot be retried.
        With --run and no queue, the command retries the dead and retrying jobs of the run in all queues.
        With --error or --cause, it states the number of jobs, asks in a terminal, and omits the jobs that fail later.

        Examples:
          wiber jobs retry render intro
          wiber jobs retry render --state dead
          wiber jobs retry import --state dead --error offline
          wiber jobs retry --run nightly
        """);

    public static Task<int> CancelAsync(CommandContext context, WiberClient client, string? queue, JobSelection selection) =>
        RunAsync(context, client, queue, selection, JobAction.Cancel);

    public static Task<int> RetryAsync(CommandContext context, WiberClient client, string? queue, JobSelection selection) =>
        RunAsync(context, client, queue, selection, JobAction.Retry);

    /// <summary>
    /// Counts the jobs that an error or a cause selects, and states the number. Returns null for any other selection.
    /// </summary>
    private static async Task<FailedJobSet?> ConfirmAsync(
        CommandContext context, WiberClient client, string? queue, JobSelection selection, JobAction action)
    {
        if (selection.ReadFilter(context.Arguments) is not { SelectsFailures: true } filter)
        {
            return null;
        }

        FailedJobSet jobs = await FailedJobSet.CountAsync(client, queue, filter, context.CancellationToken);
        bool asks = context.Streams.IsInputTerminal && !selection.IsConfirmed(context.Arguments);
        if (jobs.Count > 0 && asks)
        {
            Confirmation.Require(context, isGiven: false, $"{action} {jobs} in {selection.Describe(context.Arguments, queue)}?");
        }
        else if (jobs.Count > 0)
        {
            context.Error.WriteLine($"wiber: selected {jobs}");
        }

        return jobs;
    }

    private static async Task<int> RunAsync(
        CommandContext context, WiberClient client, string? queue, JobSelection selection, JobAction action)
    {
        CancellationToken token = context.CancellationToken;
        FailedJobSet? counted = await ConfirmAsync(context, client, queue, selection, action);
        var change = new JobChange(client, action);
        (string effect, long? total) = (change.Effect, counted?.Count);
        var printer = new JobPrinter(context, needsQueue: queue is null) { TerminalRowsMax = JobsVerb.TableRows };
        (ErrorList errors, ErrorList finished) = (new(), new());
        long matchCount = 0;

        // The jobs of a cause are alike, so their rows would only hide the result.
        bool showsOnlyCount = total is not null && context.Streams.IsOutputTerminal && !context.IsJson;
        try
        {
            using var progress = new ProgressLine(context.Streams) { IsHidden = printer.IsVisible };
            change.Warn = warning => progress.Warn($"warning: {warning}");
            IAsyncEnumerable<JobChangeResult[]> pages = queue is null && counted is null
                ? change.RunAsync(new RunJobs(client, selection.ReadFilter(context.Arguments)), token)
                : change.RunAsync(counted?.ListAsync(token) ?? selection.ReadAsync(client, context, queue), token);
            await foreach (JobChangeResult[] page in pages)
            {
                matchCount += page.Length;
                printer.Add(page.Where(result => result.Error is null).Select(result => result.Job));
                foreach ((QueueJob job, string? error) in page.Where(result => result.Error is not null))
                {
                    // A key or state can also match jobs that have finished meanwhile, or long ago.
                    (job.CanCancel || job.Status == JobStatus.Unknown || selection.IsExact(context.Arguments, queue) ? errors : finished)
                        .Add(error!);
                }

                progress.Show(new ProgressReport(
                    $"jobs {effect} so far: {printer.Count}{(total is null ? "" : $" of {total}")}",
                        (int?)(100 * printer.Count / total)));
            }
        }
        finally
        {
            // The jobs of earlier pages stay changed after a failure.
            if (matchCount > 0 && showsOnlyCount)
            {
                context.Output.WriteLine($"{effect} {printer.Count} {(printer.Count == 1 ? "job" : "jobs")}");
                context.Output.Flush();
            }
            else if (matchCount > 0)
            {
                printer.Finish();
            }
        }

        if (matchCount == 0)
        {
            if (queue is null && await selection.FindMissingRunAsync(client, context) is { } missing)
            {
                throw missing;
            }

            context.Error.WriteLine(await selection.DescribeNoMatchAsync(client, context, queue));
        }
        else if (printer.IsTruncated && !showsOnlyCount)
        {
            context.Error.WriteLine($"wiber: {effect} {printer.Count} jobs; these are the first {JobsVerb.TableRows}");
        }

        if (total - matchCount is > 0 and var missed)
        {
            context.Error.WriteLine(
                $"warning: {missed} of the {total} jobs changed after they were counted, and were not {effect}");
        }

        ErrorList reported = errors.Count == 0 && printer.Count == 0 ? finished : errors;
        return reported.Count > 0 ? throw new CommandException(ExitCode.Failed, reported.ToString()) : ExitCode.Done;
    }

    /// <summary>Keeps the first errors, and counts the others.</summary>
    private sealed class ErrorList
    {
        private readonly List<string> _first = [];

        public long Count { get; private set; }

        public void Add(string error)
        {
            if (++Count <= ErrorsMax)
            {
                _first.Add(error);
            }
        }

        public override string ToString() =>
            string.Join("\nwiber: ", Count > ErrorsMax ? _first.Append($"{Count - ErrorsMax} more jobs are unchanged") : _first);
    }
}
