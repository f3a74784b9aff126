using System.CommandLine;
using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber jobs</c>: lists, cancels, retries and awaits the jobs of queues.</summary>
internal static class JobsVerb
{
    public const int TableRows = 100;

    private delegate Task<int> SelectionAction(CommandContext context, WiberClient client, string? queue, JobSelection selection);

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("jobs", "List, show, cancel, retry and wait for jobs.", """
            Without a subcommand, lists the unfinished jobs. With a filter, it also lists jobs that have ended. With --run and no
            queue, it lists the run's jobs in all queues, with the failures first.
            A terminal shows each job by its ID, with local times and the columns that fit, and below it its progress or last error.
            With --json, prints one line per job: {"queue", "topic", "topicNumber", "partition", "offset", "state", "id", "key",
            "preview", "attempts", "worker", "since", "nextRetry", "lastError"}, plus "client", "failedAt", "progress",
            "lastAttempt", "changedBy", "changedAt", "parent", "waitsFor" and "run" where they apply.
            With --by-error --json, prints one line per cause: {"id", "queue", "text", "location"?, "count", "firstFailedAt",
            "lastFailedAt", "job", "error", "asOf"}.

            Examples:
              wiber jobs render
              wiber jobs render --state dead --since 12h
              wiber jobs render --state dead --by-error
              wiber jobs --search c1500
              wiber jobs --run nightly
              wiber jobs show render intro
              wiber jobs cancel render intro
              wiber jobs retry render --state dead
              wiber jobs wait render
            """);
        Argument<string?> queue = verb.AddArgument<string?>("QUEUE", "The queue. Default: all queues.", ArgumentArity.ZeroOrOne);
        var max = new Option<long?>("--max", "-n")
        {
            Description = "List at most N jobs. Default: 100 in a terminal, otherwise all.",
            HelpName = "N",
            CustomParser = NumberRule.Whole("--max", 1, int.MaxValue),
        };
        var selection = new JobSelection(verb);
        var byError = new Option<bool>("--by-error")
        {
            Description =
                "Count the dead and retrying jobs by cause: errors that differ only in times and the job's own values.",
        };
        var search = new Option<string?>("--search")
        {
            Description = "Find jobs in all queues by their handle, or by a part of their ID, key or error.",
            HelpName = "TEXT",
        };
        Array.ForEach<Option>([max, byError, search], verb.Options.Add);
        runner.Bind(verb, async context =>
        {
            string? name = context.Arguments.GetValue(queue);
            (string? text, long? limit) = (context.Arguments.GetValue(search), context.Arguments.GetValue(max));
            bool countsCauses = context.Arguments.GetValue(byError);
            if (text is not null
                && (text.Length == 0 || name is not null || countsCauses || selection.ReadFilter(context.Arguments) != default))
            {
                throw new CommandException(ExitCode.Usage, "--search needs a text, and takes no queue and no filter");
            }

            using WiberClient client = await context.ConnectToLeaderAsync();
            await selection.ResolveRunAsync(client, context);
            return await (text is not null ? JobSearchVerbs.SearchAsync(context, client, text, limit)
                : countsCauses ? JobSearchVerbs.ListCausesAsync(context, client, selection, name, limit)
                : ListAsync(context, client, selection, name, limit));
        });
        AddShow(runner, verb);
        Add(runner, verb, JobChangeVerbs.CreateCancel(), needsSelection: true, JobChangeVerbs.CancelAsync, asks: true);
        Add(runner, verb, JobChangeVerbs.CreateRetry(), needsSelection: true, JobChangeVerbs.RetryAsync, asks: true);
        AddWait(runner, verb);
        return verb;
    }

    private static async Task<int> ListAsync(CommandContext context, WiberClient client, JobSelection selection, string? queue, long? max)
    {
        string[] queues = queue is null
            ? [.. (await client.GetGroupsAsync(context.CancellationToken)).Where(each => each.Kind == "queue").Select(each => each.Group)]
            : [queue];
        int limit = (int?)max ?? (context.Streams.IsOutputTerminal ? TableRows : int.MaxValue);
        JobFilter filter = selection.ReadFilter(context.Arguments);
        RunJobs? run = filter.Run is null || queue is not null ? null : new(client, filter);
        var printer = new JobPrinter(context, needsQueue: queue is null);
        using (var progress = new ProgressLine(context.Streams) { IsHidden = printer.IsVisible })
        {
            IAsyncEnumerable<IReadOnlyList<QueueJob>> pages = run?.ListAsync(limit, context.CancellationToken)
                ?? queues.ToAsyncEnumerable()
                    .SelectMany(name => client.ListJobsAsync(name, filter, limit - printer.Count, context.CancellationToken));
            await foreach (IReadOnlyList<QueueJob> page in pages)
            {
                printer.Add(page);
                progress.Show(new ProgressReport($"jobs listed so far: {printer.Count}", null));
            }
        }

        printer.Finish();
        if (!context.IsJson && run?.Summary is { } summary)
        {
            context.Error.WriteLine($"wiber: {JobsText.Describe(summary)}");
        }

        if (printer.Count == 0 && await selection.FindMissingRunAsync(client, context) is { } missing)
        {
            context.Error.WriteLine($"warning: {missing.Detail}");
        }

        if (max is null && printer.Count == limit)
        {
            context.Error.WriteLine($"wiber: these are the first {limit} jobs; use --max to list more");
        }

        if (!context.IsJson && filter == default)
        {
            foreach (string name in queues)
            {
                await ReportDeadJobsAsync(context, client, name);
            }
        }

        return ExitCode.Done;
    }

    private static async Task ReportDeadJobsAsync(CommandContext context, WiberClient client, string queue)
    {
        try
        {
            if (await client.GetGroupAsync(queue, context.CancellationToken) is { Jobs.Dead: > 0 and var dead })
            {
                context.Error.WriteLine(
                    $"wiber: {dead} dead {(dead == 1 ? "job is" : "jobs are")} not listed; see: wiber jobs {ShellQuote.Sh(queue)} --state dead");
            }
        }
        catch (WiberApiException)
        {
            // The list is complete, so a missing hint does not fail the command.
        }
    }

    private static void AddShow(CommandRunner runner, Verb parent)
    {
        var verb = new Verb("show", "Show jobs with their whole last error and their output.", """
            If its queue keeps output, a job has the output, start and duration of its last attempt. Binary output is
            shown in base64, but --output writes it unchanged to a file or a pipe.
            With --output --json, prints one line per job: {"job", "payloadBase64", "contentType", "standardError"?, "truncated", "attempt"?}.

            --follow prints the lines of one job until it has ended, across its attempts. Standard error gets the remarks on attempts
            and missing lines. With --json, each line or remark is {"kind": "output", "gap" or "notice", "attempt", "text"}.

            Examples:
              wiber jobs show render intro
              wiber jobs show render --state dead --since 12h
              wiber jobs show render intro --output > report.txt
              wiber jobs show render intro --follow
            """);
        var onlyOutput = new Option<bool>("--output")
        {
            Description = "Print only the output. Exit with 1 if it is missing or truncated, or if the job is not done.",
        };
        var follow = new Option<bool>("--follow", "-f")
        {
            Description = "Print the output as the job writes it. Exit with 1 unless the job succeeds.",
        };
        verb.AddOptions(onlyOutput, follow);
        Add(runner, parent, verb, needsSelection: true, async (context, client, queue, selection) =>
        {
            if (context.Arguments.GetValue(follow))
            {
                return await JobFollowing.RunAsync(context, client, queue, selection);
            }

            (bool hasMatch, bool isComplete) = (false, true);
            await foreach (QueueJob[] page in selection.ReadAsync(client, context, queue)
                .SelectMany(page => page.GroupBy(job => job.Queue, (_, jobs) => jobs.ToArray())))
            {
                hasMatch = true;
                if (context.Arguments.GetValue(onlyOutput))
                {
                    var control = new JobControl(client, page[0].Queue, _ => { });
                    await foreach ((QueueJob job, JobOutput? output) in control.AddOutputsAsync(page, context.CancellationToken))
                    {
                        isComplete &= await JobOutputPrinter.PrintAsync(context, job, output);
                    }

                    continue;
                }

                foreach (QueueJob job in page)
                {
                    context.Print(context.IsJson
                        ? [JsonLine.Of(job)]
                        : JobsText.ToDetails(job, context.Palette, await JobOutputPrinter.DescribeAsync(client, job, context.CancellationToken)));
                }
            }

            if (!hasMatch)
            {
                context.Error.WriteLine(await selection.DescribeNoMatchAsync(client, context, queue));
            }

            return isComplete && (hasMatch || !context.Arguments.GetValue(onlyOutput)) ? ExitCode.Done : ExitCode.Failed;
        });
    }

    private static void AddWait(CommandRunner runner, Verb parent)
    {
        var verb = new Verb("wait", "Wait until jobs have ended, and show the progress.", """
            Without JOB or filters, waits for the jobs that are unfinished now, including delayed ones. It also counts the dead
            jobs until you retry or cancel them, and the jobs that expired in the last 24 hours.
            Prints the counts and the jobs that did not succeed, or with --json every job.
            Exits with 0 if all are done, 1 if not, and 3 after --within.

            With --whole-run, or with --run and no queue, waits for children and theirs too. It then prints the counts and
            failures of each run, or with --json {"id", "state", "unfinished", "done", "dead", "cancelled", "startedAt",
            "endedAt"}.

            Examples:
              wiber jobs wait render
              wiber jobs wait render intro --within 10m
              wiber jobs wait --run nightly
            """);
        Option<long?> within = NumberOption.Time(
            "--within", GroupConsumerOptions.TimeLimitMax, "Stop waiting after this time, up to 7d. Default: 0, no limit.");
        var wholeRun = new Option<bool>("--whole-run") { Description = "Wait for the run that begins with each selected job." };
        verb.AddOptions(within, wholeRun);
        Add(runner, parent, verb, needsSelection: false, async (context, client, queue, selection) =>
        {
            TimeSpan? timeout = context.Arguments.GetValue(within) is > 0 and { } ms ? TimeSpan.FromMilliseconds(ms) : null;
            if (queue is null || context.Arguments.GetValue(wholeRun))
            {
                return await RunWait.RunAsync(context, client, queue, selection, timeout);
            }

            IReadOnlyList<QueueJob> ended;
            using (var progress = new ProgressLine(context.Streams))
            {
                ended = await selection.WaitAsync(
                    client, new JobControl(client, queue, progress.Show) { Warn = progress.Warn }, context, queue, timeout);
            }

            if (ended.Count == 0 && await selection.FindMissingRunAsync(client, context) is { } missing)
            {
                throw missing;
            }

            QueueJob[] unsuccessful = [.. ended.Where(job => job.Status != JobStatus.Done)];
            if (!context.IsJson)
            {
                context.Output.WriteLine(ended.Count == 0 ? "no jobs to wait for" : JobControl.Summarize(ended));
            }

            if (context.IsJson || unsuccessful.Length > 0)
            {
                var printer = new JobPrinter(context) { TerminalRowsMax = TableRows };
                printer.Add(context.IsJson ? ended : unsuccessful);
                printer.Finish();
                if (printer.IsTruncated)
                {
                    context.Error.WriteLine($"wiber: {printer.Count} jobs did not succeed; these are the first {TableRows}");
                }
            }

            return unsuccessful.Length == 0 ? ExitCode.Done : ExitCode.Failed;
        });
    }

    private static void Add(
        CommandRunner runner, Verb parent, Verb verb, bool needsSelection, SelectionAction run, bool asks = false)
    {
        var selection = new JobSelection(verb);
        selection.AddArguments(verb);
        if (asks)
        {
            selection.AddConfirmation(verb);
        }

        verb.Validators.Add(result =>
        {
            // A filter of the list would be ignored, so the command would act on more jobs than intended.
            if (parent.Options.Any(each => result.GetResult(each) is { Implicit: false })
                || parent.Arguments.Any(each => result.GetResult(each) is { Tokens.Count: > 0 }))
            {
                result.AddError($"specify the queue and the filters after \"{verb.Name}\"");
            }
        });
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectToLeaderAsync();
            await selection.ResolveRunAsync(client, context);
            string? name = await selection.FindQueueAsync(client, context, needsSelection);
            return await run(context, client, name, selection);
        });
        parent.Subcommands.Add(verb);
    }
}
