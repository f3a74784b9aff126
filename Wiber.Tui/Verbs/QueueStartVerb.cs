using System.CommandLine;
using Wiber.Admin.Importing;
using Wiber.Admin.Publishing;
using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber queue start</c>: starts jobs, and can wait for their output.</summary>
internal static class QueueStartVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("start", "Start a job, or one job for each line of standard input.", """
            Prints one handle per job, or in a terminal the ID that you gave it. wiber jobs accepts both. With --json, prints the results
            of wiber send. A delayed job is postponed until it is due. If a job already has the ID and payload, it keeps its time.
            With another payload, the command starts the other jobs, and exits with 1.
            Blank lines are skipped. For a PowerShell handler to receive JSON as an object, add --content-type application/json.

            With --wait, prints the jobs' output instead, in input order except for jobs that are retried. It exits with 1 if a job does
            not succeed, or if its kept output is missing or truncated. Ctrl+C ends only the wait.

            With --parent or --after, the jobs join the run of another job. Each is identified by the parent and its ID, or else
            its position, so a parent that runs again starts no job twice. Such a job must also have the same headers.

            Examples:
              wiber queue start reports ana
              wiber queue start reports ana --id report-ana --delay 2h
              cat customers.txt | wiber queue start reports --wait
              cat customers.txt | wiber queue start reports --parent batches/monday
              wiber queue start summary done --after batches/monday
            """);
        Argument<string> name = QueueVerb.AddName(verb);
        verb.DefinesJobs = true;
        var send = new SendOptions();
        var wait = new Option<bool>("--wait") { Description = "Wait until the jobs have ended, and print their output." };
        var parent = new Option<string?>("--parent")
        {
            Description =
                "Start the jobs in the run of this job, given by its ID or as QUEUE/ID. In a worker's program, pass WIBER_MESSAGE_JOB.",
            HelpName = "JOB",
        };
        var after = new Option<string?>("--after")
        {
            Description =
                "Like --parent, but the jobs wait until no other job of the run is unfinished, whatever their outcomes.",
            HelpName = "JOB",
        };
        verb.Arguments.Add(send.Text);
        Array.ForEach<Option>(
            [wait, send.File, send.Ndjson, send.Id, send.KeepFirst, send.Key, send.ContentType, send.Delay, send.At, parent, after],
            verb.Options.Add);
        send.AddRules(verb);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(after) is not null
                && ((Option[])[parent, send.Delay, send.At]).Any(each => result.GetResult(each) is not null))
            {
                result.AddError("--after cannot be combined with --parent, --delay or --at");
            }
        });
        runner.Bind(verb, async context =>
        {
            ParseResult given = context.Arguments;
            using WiberClient client = await context.ConnectAsync();
            ParentJob? run = (given.GetValue(parent) ?? given.GetValue(after)) is { } job
                ? new(await FindParentAsync(client, job, context.CancellationToken), given.GetValue(after) is not null)
                : null;
            return await RunAsync(context, client, given.GetRequiredValue(name), run, send, given.GetValue(wait));
        });
        return verb;
    }

    private static async Task<string> FindParentAsync(WiberClient client, string name, CancellationToken cancellationToken) =>
        await JobLookup.FindParentAsync(client, name, cancellationToken)
        ?? throw new CommandException(ExitCode.Usage, $"no queue has a job \"{name}\"; specify the parent as QUEUE/ID, or pass WIBER_MESSAGE_JOB");

    private static async Task<int> RunAsync(
        CommandContext context, WiberClient client, string name, ParentJob? parent, SendOptions send, bool waits)
    {
        QueueDescription queue = await client.GetQueueAsync(name, context.CancellationToken);
        var jobs = new List<JobRange>();
        var dropped = new DroppedDuplicates();
        await PublishAsync(context, client, queue, parent, send, async results =>
        {
            dropped.Add(results);
            foreach (PublishAnswer result in results)
            {
                JobRange job = new JobHandle(client, name, result).ToRange();
                if (waits)
                {
                    jobs.Add(job);
                }
                else
                {
                    context.Output.WriteLine(context.IsJson ? JsonLine.Of(result)
                        : context.IsForPeople ? JobNames.Of(result.Id, job)
                        : JobNames.HandleOf(job));
                }
            }

            await context.Output.FlushAsync(context.CancellationToken);
        });
        bool hasFailed = waits && !await WaitAsync(context, client, queue, jobs);
        int exitCode = SendVerb.Finish(dropped);
        return hasFailed ? ExitCode.Failed : exitCode;
    }

    private static async Task PublishAsync(
        CommandContext context, WiberClient client, QueueDescription queue, ParentJob? parent, SendOptions send,
        Func<IReadOnlyList<PublishAnswer>, Task> acknowledged)
    {
        var warned = new HashSet<string>();
        var import = new MessageImport(queue.Topic)
        {
            Template = send.Template(context.Arguments),
            Queue = queue,
            Parent = parent,
            BinaryRemedy = "specify --content-type",
            PlainRemedy = SendOptions.PlainRemedy,
            Warn = warning => context.Error.Write(warned.Add(warning) ? $"wiber: warning: {warning}{context.Error.NewLine}" : ""),
        };
        if (await SendVerb.ReadSingleAsync(context, send, import) is { } single)
        {
            IReadOnlyList<JobHandle> started = parent is null
                ? await client.StartJobsAsync(queue.Queue, [single], context.CancellationToken)
                : await client.StartInRunAsync(queue.Queue, parent, [new ChildJob(single)], context.CancellationToken);
            await acknowledged([started[0].Published]);
            return;
        }

        if (context.Streams.IsInputTerminal)
        {
            context.Error.WriteLine("type one job per line; press Ctrl+D to finish");
        }

        try
        {
            await import.PublishLinesAsync(client, context.Streams.Input, context.Arguments.GetValue(send.Ndjson), acknowledged, context.CancellationToken);
        }
        catch (MessageImportException error)
        {
            throw new CommandException(ExitCode.Failed, error.LocalMessage, error.InnerException);
        }
    }

    /// <summary>Returns whether all jobs are done, and their kept output is complete.</summary>
    private static async Task<bool> WaitAsync(CommandContext context, WiberClient client, QueueDescription queue, List<JobRange> jobs)
    {
        // On a terminal, the output shows the progress.
        using var progress = new ProgressLine(context.Streams) { IsHidden = context.Streams.IsOutputTerminal || jobs.Count < 2 };
        var control = new JobControl(client, queue.Queue, progress.Show)
        {
            Warn = progress.Warn,
            KeepsOutput = queue.Policy.KeepOutput == true,
        };
        bool isComplete = true;
        await foreach ((QueueJob job, JobOutput? output) in control.ReceiveAsync(jobs, timeout: null, context.CancellationToken))
        {
            if (control.KeepsOutput || job is not { Status: JobStatus.Done, LastAttempt: null })
            {
                isComplete &= await JobOutputPrinter.PrintAsync(context, job, output);
            }
        }

        return isComplete;
    }
}
