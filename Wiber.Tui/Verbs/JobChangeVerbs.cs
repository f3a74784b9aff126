using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber jobs cancel</c> and <c>wiber jobs retry</c>. They change each page of jobs before they read the next.</summary>
internal static class JobChangeVerbs
{
    private const int ErrorsMax = 100;

    private delegate Task<IReadOnlyList<QueueJob>> Change(JobControl control, IReadOnlyList<QueueJob> jobs);

    private delegate IAsyncEnumerable<IReadOnlyList<QueueJob>> ListJobs(Action<string> warn);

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

    public static async Task<int> CancelAsync(CommandContext context, WiberClient client, string? queue, JobSelection selection)
    {
        FailedJobSet? counted = await ConfirmAsync(context, client, queue, selection, "Cancel");
        return await RunAsync(
            context, client, queue, selection, "cancelled", counted?.Count,
            _ => counted?.ListAsync(context.CancellationToken) ?? (queue is null
                ? new RunJobs(client, selection.ReadFilter(context.Arguments)).ListToCancelAsync(context.CancellationToken)
                : selection.ReadAsync(client, context, queue)),
            (control, jobs) => control.CancelAsync([.. jobs.Select(job => job.ToRange())], context.CancellationToken));
    }

    public static async Task<int> RetryAsync(CommandContext context, WiberClient client, string? queue, JobSelection selection)
    {
        FailedJobSet? counted = await ConfirmAsync(context, client, queue, selection, "Retry");
        return await RunAsync(
            context, client, queue, selection, "retried", counted?.Count,
            warn => queue is null && counted is null
                ? new RunJobs(client, selection.ReadFilter(context.Arguments)).ListToRetryAsync(context.CancellationToken)
                : RetryOrder.ApplyAsync(
                    client, counted?.ListAsync(context.CancellationToken) ?? selection.ReadAsync(client, context, queue),
                        FormatRetry,
                    warning => warn($"warning: {warning}"), context.CancellationToken),
            (control, jobs) => control.RetryAsync(jobs, context.CancellationToken));
    }

    /// <summary>Returns the command that retries a whole run.</summary>
    public static string FormatRetry(string run) => $"wiber jobs retry --run {ShellQuote.Sh(run)}";

    /// <summary>
    /// Counts the jobs that an error or a cause selects, and states the number. Returns null for any other selection.
    /// </summary>
    private static async Task<FailedJobSet?> ConfirmAsync(
        CommandContext context, WiberClient client, string? queue, JobSelection selection, string action)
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
        CommandContext context, WiberClient client, string? queue, JobSelection selection,
        string effect, long? total, ListJobs list, Change change)
    {
        var printer = new JobPrinter(context, needsQueue: queue is null) { TerminalRowsMax = JobsVerb.TableRows };
        (ErrorList errors, ErrorList finished) = (new(), new());
        long matchCount = 0;

        // The jobs of a cause are alike, so their rows would only hide the result.
        bool showsOnlyCount = total is not null && context.Streams.IsOutputTerminal && !context.IsJson;
        try
        {
            using var progress = new ProgressLine(context.Streams) { IsHidden = printer.IsVisible };
            await foreach (IReadOnlyList<QueueJob> page in list(progress.Warn))
            {
                var control = new JobControl(client, page[0].Queue, _ => { });
                matchCount += page.Count;
                IReadOnlyList<QueueJob> states = await change(control, page);
                printer.Add(states.Where(job => !control.Errors.ContainsKey(job)));
                foreach ((QueueJob job, string error) in control.Errors)
                {
                    // A key or state can also match jobs that have finished meanwhile, or long ago.
                    (job.CanCancel || job.Status == JobStatus.Unknown || selection.IsExact(context.Arguments, queue) ? errors : finished)
                        .Add(error);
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
