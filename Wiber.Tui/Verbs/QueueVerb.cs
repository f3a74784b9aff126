using System.CommandLine;
using Wiber.Admin.Text;
using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber queue</c>: declares queues, and starts and runs their jobs.</summary>
internal static class QueueVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("queue", "Declare, list and pause queues, and start and run their jobs.", """
            Without a subcommand, lists the queues. A queue has its policy in the cluster: attempts, a time limit, and how
            long jobs and their output are kept. To list, cancel and retry jobs, see wiber jobs.

            Examples:
              wiber queue create reports
              wiber queue run reports -- ./export-report
              wiber queue start reports ana --wait
              wiber queue list
            """);
        runner.Bind(verb, QueueControlVerbs.ListAsync);
        Array.ForEach(
            [
                QueueControlVerbs.CreateList(runner), CreateCreate(runner), CreateRun(runner), QueueStartVerb.Create(runner),
                CreateShow(runner), CreateSet(runner), QueueControlVerbs.CreatePause(runner), QueueControlVerbs.CreateResume(runner),
                QueueControlVerbs.CreateDelete(runner), QueueHistoryVerb.Create(runner),
            ],
            verb.Subcommands.Add);
        return verb;
    }

    public static Argument<string> AddName(Verb verb) => verb.AddArgument("QUEUE", "The queue.");

    private static Verb CreateCreate(CommandRunner runner)
    {
        var verb = new Verb("create", "Declare a queue, and print its policy.", """
            The jobs are stored in a topic of the same name, or in that of --topic. If the topic has messages, specify
            --run-existing, or --run-existing false to skip them. Declaring a queue again changes nothing, and fails for another
            policy, unless you specify --force.

            Examples:
              wiber queue create reports
              wiber queue create videos --attempts 3 --time-limit 6h --max-running 4 --force
              wiber queue create mail --rate-limit 30/m --start-within 2h
              wiber queue create packing --topic orders --run-existing
            """);
        var policy = new PolicyArguments(verb);
        var topic = new Option<string?>("--topic")
        {
            Description = "The topic of the jobs. Each queue on a topic runs all of its messages. Default: the queue's name.",
            HelpName = "TOPIC",
        };
        var runExisting = new Option<bool?>("--run-existing") { Description = "Run the messages that the topic already has, or with false, skip them." };
        var force = new Option<bool>("--force")
        {
            Description =
                "Replace the policy of an existing queue. Omitted values return to their defaults, except for the retention.",
        };
        verb.AddOptions(topic, runExisting, force);
        return BindPolicy(runner, verb, async (context, client, name) =>
        {
            QueuePolicy wanted = policy.Read(context.Arguments) with { Topic = context.Arguments.GetValue(topic) };
            bool? runsExisting = context.Arguments.GetValue(runExisting);
            await client.CheckQueueTopicAsync(name, wanted.Topic, runsExisting, runExisting.Name, context.CancellationToken);
            return await client.DeclareQueueAsync(name, wanted, runsExisting, context.Arguments.GetValue(force), context.CancellationToken);
        });
    }

    private static Verb CreateSet(CommandRunner runner)
    {
        var verb = new Verb("set", "Change the policy of a queue.", """
            Running workers use it from their next attempt, except where they have an option of their own. A queue that an earlier
            release created without a policy gets the default one with these changes, and keeps its retention unless you specify one.

            Examples:
              wiber queue set reports --time-limit 3h
            """);
        var policy = new PolicyArguments(verb);
        return BindPolicy(
            runner, verb, (context, client, name) => client.AlterQueueAsync(name, policy.Read(context.Arguments), context.CancellationToken));
    }

    private static Verb CreateShow(CommandRunner runner)
    {
        var verb = new Verb("show", "Show the status, jobs, workers and policy of a queue.", """
            With --json: {"queue", "topic", "policy": {"attempts", "pauseMs", "pauseMsMax", "timeLimitMs", "retentionMs", "keepOutput"}}.
            A policy also has "maxRunning", "rateLimit" and "startWithinMs" if they are set, and a paused queue has "paused": true.

            Examples:
              wiber queue show reports
            """);
        return BindPolicy(runner, verb, (context, client, name) => client.GetQueueAsync(name, context.CancellationToken), showsJobs: true);
    }

    private static Verb CreateRun(CommandRunner runner)
    {
        var verb = new Verb("run", "Run a program for each job of a queue.", """
            The payload is in the private file that WIBER_MESSAGE_PAYLOAD_FILE names, and standard input is empty. A job is done if the
            program exits with 0. Otherwise the queue's policy decides when it runs again. Start several workers to share the jobs.
            To run the same worker as a service, use wiber worker install QUEUE -- PROGRAM.
            See wiber run for the other variables, and for time limits and shutdown.

            A program can postpone its job without using an attempt: it writes a delay such as 5m to the file that
            WIBER_MESSAGE_POSTPONE_FILE names, and exits with 0. To fail its job without further attempts, it writes the reason to the
            file that WIBER_MESSAGE_FAIL_FILE names. A job's last error includes the end of the program's output, and its latest line
            is the job's progress. To list, cancel and retry jobs, see wiber jobs.

            WIBER_MESSAGE_JOB names the job for wiber queue start --parent or --after. A job that waited for a run receives its
            outcome in WIBER_MESSAGE_RUN_ID, _RUN_STATE, _RUN_DONE, _RUN_DEAD and _RUN_CANCELLED.

            Examples:
              wiber queue run reports -- ./export-report
              wiber queue run reports --parallel 4 --stdin -- python3 export.py
            """);
        Argument<string> name = AddName(verb);
        verb.DefinesJobs = true;
        var program = new ProgramArguments();
        var membership = new ConsumerArguments();
        var retries = new RetryArguments();
        var stdin = new Option<bool>("--stdin") { Description = "Pass the payload on standard input instead of in a file." };
        verb.Arguments.Add(program.Program);
        Array.ForEach<Option>([stdin, .. program.All, .. retries.OfPolicy, .. membership.OfSession], verb.Options.Add);
        runner.Bind(verb, context =>
        {
            string queue = context.Arguments.GetRequiredValue(name);
            GroupConsumerOptions options = membership.Read(context, topic: queue) with { Queue = true, Retry = retries.Read(context.Arguments) };
            return program.RunAsync(context, queue, options, usesPayloadFile: !context.Arguments.GetValue(stdin));
        });
        return verb;
    }

    private static async Task<QueueSummary?> TrySummarizeAsync(WiberClient client, QueueDescription queue, CancellationToken cancellationToken)
    {
        try
        {
            return QueueSummary.Of(await client.GetGroupAsync(queue.Queue, cancellationToken));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Forbidden)
        {
            // A token that only starts jobs can still read the policy.
            return null;
        }
    }

    private static Verb BindPolicy(
        CommandRunner runner, Verb verb, Func<CommandContext, WiberClient, string, Task<QueueDescription>> request, bool showsJobs = false)
    {
        Argument<string> name = AddName(verb);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectAsync();
            QueueDescription queue = await request(context, client, context.Arguments.GetRequiredValue(name));
            QueueSummary? summary = showsJobs && !context.IsJson ? await TrySummarizeAsync(client, queue, context.CancellationToken) : null;
            context.Print(context.IsJson ? [JsonLine.Of(queue)] : QueuesText.ToDetails(queue, summary, context.Palette));
            context.Warn(queue.Warning);

            return ExitCode.Done;
        });
        return verb;
    }
}
