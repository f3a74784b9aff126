using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Processes;
using Wiber.Client.Services;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Handlers;
using Wiber.Tui.Terminal;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber run</c>: runs a program for each message of a topic, as a member of a group or queue.</summary>
internal static class RunVerb
{
    private const long GraceMsDefault = 10_000;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("run", "Run a program for each message of a topic.", """
            The program receives the payload on standard input and the metadata in environment variables: WIBER_MESSAGE_TOPIC,
            _PARTITION, _OFFSET, _GROUP, _ATTEMPT, _ID, _KEY, _SENDER, _RECIPIENT, _CONTENT_TYPE and _TIMESTAMP. A header named
            "trace-id" becomes WIBER_HEADER_TRACE_ID. With --json, standard input contains the whole message as one line of JSON.

            If the program exits with code 0, the message is committed. Otherwise the message is retried after a backoff, which
            blocks its partition. By default, retries continue until the program succeeds. With --attempts N, a message that fails N
            times is moved to the dead-letter topic TOPIC.dead, with the end of standard error as the reason. See wiber dead.

            A program may take as long as it needs, even while other workers join. With --time-limit, a program that takes longer is
            stopped, and the attempt fails. To stop a program, the worker sends SIGTERM to it and its child processes, and kills them
            5 seconds later; on Windows, it kills them at once. A stopped program has not succeeded, whatever its exit code.

            In a queue, a program can postpone its job without using an attempt: it writes a delay such as 5m to the file that
            WIBER_MESSAGE_POSTPONE_FILE names, and exits with 0. To list, cancel and retry jobs, see wiber jobs.

            Messages are processed one at a time, or up to N at a time with --parallel. In parallel mode, messages with the same key
            are processed in order, messages without a key in any order, and a failed message blocks only its own key.

            Start several instances to share the work. With --group, each partition is assigned to one of them. With --queue, any
            number of them share the messages, even of one partition, in the order described for parallel mode.

            The command runs until Ctrl+C or SIGTERM. Running programs then have the shutdown grace to finish. After that, or at a
            second Ctrl+C, they are stopped, and their messages are redelivered.

            On Unix, programs share the terminal by default: they can prompt, as sudo and ssh do, but Ctrl+C interrupts them at once.
            Specify a --shutdown-grace above 0 to detach them from the terminal, so that they can finish after Ctrl+C.

            Examples:
              wiber run orders --group billing -- python3 charge.py
              wiber run orders --group billing --attempts 5 --pause 2s -- ./charge --verbose
              wiber run orders --group billing --parallel 8 --time-limit 5m -- ./charge
              wiber run videos --queue render --attempts 3 -- ./render
              wiber run prices --group clerks --reply -- ./price    reply to: wiber request prices tea
              wiber run orders --group audit --json -- sh -c 'cat >> orders.jsonl'
            """);
        var topic = new Argument<string>("TOPIC") { Description = "The topic to consume." };
        var program = new Argument<string[]>("PROGRAM")
        {
            Description = "The program and its arguments, after --.",
            Arity = ArgumentArity.OneOrMore,
        };
        var membership = new ConsumerArguments();
        var latest = new Option<bool>("--latest")
        {
            Description = "If the group has no committed offset, start with new messages. Default: start with the earliest message.",
        };
        Func<ArgumentResult, long> parseMax = NumberRule.Whole("--max", 1);
        var max = new Option<long?>("--max", "-n")
        {
            Description = "Exit after N messages are done, dead or cancelled. With --parallel, messages in flight also finish.",
            HelpName = "N",
            CustomParser = result => parseMax(result),
        };
        var parallel = new Option<long?>("--parallel")
        {
            Description = "Process up to N messages at a time, 1 to 256. Default: 1.",
            HelpName = "N",
            CustomParser = NumberRule.Whole("--parallel", 1, 256),
        };
        var timeLimit = new Option<long?>("--time-limit")
        {
            Description = "Stop the program and fail the attempt after this time, up to 7d. Default: 0, no limit.",
            HelpName = "TIME",
            CustomParser = QuantityRule.Time("--time-limit", (long)GroupConsumerOptions.TimeLimitMax.TotalMilliseconds),
        };
        var shutdownGrace = new Option<long?>("--shutdown-grace")
        {
            Description = "How long running programs may continue after Ctrl+C or SIGTERM, up to 7d. Default: 10s.",
            HelpName = "TIME",
            CustomParser = QuantityRule.Time("--shutdown-grace", (long)GroupConsumerOptions.TimeLimitMax.TotalMilliseconds),
        };
        var reply = new Option<bool>("--reply")
        {
            Description = "Reply to each request with the program's standard output. Requests that have already timed out are skipped.",
        };
        var keepOutput = new Option<bool>("--keep-output")
        {
            Description = "With --queue, store up to 512 KiB of each successful job's standard output instead of printing it. "
                + "See wiber jobs show.",
        };
        var retries = new RetryArguments();
        verb.Arguments.Add(topic);
        verb.Arguments.Add(program);
        Array.ForEach<Option>(
            [.. membership.All, latest, max, parallel, timeLimit, shutdownGrace, reply, keepOutput, .. retries.All], verb.Options.Add);
        verb.Validators.Add(result =>
        {
            if (membership.Validate(result, isRequired: true) == "--group" && result.GetResult(keepOutput) is { Implicit: false })
            {
                result.AddError("--keep-output requires --queue");
            }
        });
        retries.AddRules(verb);
        runner.AddKafka(verb);
        runner.Bind(verb, async context =>
        {
            ParseResult arguments = context.Arguments;
            string groupName = membership.FindName(arguments)!;
            var grace = TimeSpan.FromMilliseconds(arguments.GetValue(shutdownGrace) ?? GraceMsDefault);
            if (ServiceLink.IsOpen)
            {
                ProgramCheck.Require(arguments.GetRequiredValue(program));
            }

            bool usesTerminal = arguments.GetValue(shutdownGrace) is null or 0;
            using SignalSentinel? signals = RunningProgram.SharesProcessGroup(usesTerminal) ? new() : null;
            var handler = new MessageProgram(
                arguments.GetRequiredValue(program),
                groupName,
                context.IsJson,
                TerminalWriter.Bypass(context.Error),
                arguments.GetValue(reply),
                context.CancellationToken)
            {
                UsesTerminal = usesTerminal,
                Signals = signals,
                KeepsOutput = arguments.GetValue(keepOutput),
            };
            using var work = new ProgramWork(arguments.GetValue(max) ?? long.MaxValue, grace, context.Error, context.CancellationToken);
            GroupConsumerOptions options = membership.Read(context, arguments.GetRequiredValue(topic)) with
            {
                Start = arguments.GetValue(latest) ? FetchStart.Latest : FetchStart.Earliest,
                Parallel = (int)(arguments.GetValue(parallel) ?? 1),
                TimeLimit = arguments.GetValue(timeLimit) is > 0 and var limitMs ? TimeSpan.FromMilliseconds((double)limitMs) : null,
                KeepOutput = handler.KeepsOutput,
                Retry = retries.Read(arguments),
                OnFailure = failure =>
                {
                    context.Error.WriteLine($"wiber: {Describe(failure)}");
                    work.Count(failure);
                },
            };
            using WiberClient client = await context.ConnectAsync();
            await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
                client, groupName, options, context.CancellationToken);
            context.Error.WriteLine($"wiber: {ConsumerArguments.Describe(consumer, options)}{(ServiceLink.IsOpen ? "" : "; press Ctrl+C to stop")}");
            ServiceLink.ReportReady(grace);
            ReplySender? replies = arguments.GetValue(reply)
                ? new ReplySender(client, handler, context.Error, work.Abort)
                : null;
            await work.RunAsync(consumer, replies is null ? handler.RunAsync : replies.HandleAsync);
            return ExitCode.Done;
        });
        return verb;
    }

    private static string Describe(MessageFailure failure)
    {
        Message message = failure.Message;
        string next = failure switch
        {
            { DeadLetter: { } dead } => $"dead-lettered to {dead.Topic}[{dead.Partition}]@{dead.Offset}",
            { Pause: { } pause } => $"retrying in {Quantity.Time((long)pause.TotalMilliseconds)}",
            _ => "not retried, because it was cancelled or is no longer in its topic",
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{message.Topic}[{message.Partition}]@{message.Offset} failed, attempt {failure.Attempt}, ")
            + $"{TerminalText.Escape(failure.Reason)}; {next}";
    }
}

/// <summary>The options that say what becomes of messages that fail.</summary>
internal sealed class RetryArguments
{
    private const long PauseMsMax = 24 * 60 * 60 * 1_000;

    private readonly Option<long?> _attempts = new("--attempts")
    {
        Description = "Dead-letter a message after N failed attempts, 1 to 1000. Default: retry indefinitely.",
        HelpName = "N",
        CustomParser = NumberRule.Whole("--attempts", 1, 1_000),
    };

    private readonly Option<long?> _pause = new("--pause")
    {
        Description = "The backoff after the first failed attempt. It doubles after each further attempt. Default: 1s.",
        HelpName = "TIME",
        CustomParser = QuantityRule.Time("--pause", PauseMsMax),
    };

    private readonly Option<long?> _longestPause = new("--longest-pause")
    {
        Description = "The maximum backoff between two attempts. Default: 1m.",
        HelpName = "TIME",
        CustomParser = QuantityRule.Time("--longest-pause", PauseMsMax),
    };

    private readonly Option<string?> _deadTopic = new("--dead-topic")
    {
        Description = "The dead-letter topic. Default: TOPIC.dead.",
        HelpName = "TOPIC",
    };

    public IEnumerable<Option> All => [_attempts, _pause, _longestPause, _deadTopic];

    public void AddRules(Command verb) => verb.Validators.Add(result =>
    {
        if (result.GetResult(_deadTopic) is not null && result.GetResult(_attempts) is null)
        {
            result.AddError("--dead-topic requires --attempts; without it, messages are retried indefinitely and never dead-lettered");
        }
    });

    public RetryOptions Read(ParseResult arguments)
    {
        var defaults = new RetryOptions();
        TimeSpan first = arguments.GetValue(_pause) is { } pauseMs ? TimeSpan.FromMilliseconds(pauseMs) : defaults.FirstPause;
        TimeSpan longest = arguments.GetValue(_longestPause) is { } longestMs
            ? TimeSpan.FromMilliseconds(longestMs)
            : defaults.LongestPause > first ? defaults.LongestPause : first;
        return longest < first
            ? throw new CommandException(
                ExitCode.Usage,
                $"--longest-pause ({Quantity.Time((long)longest.TotalMilliseconds)}) must not be shorter than "
                + $"--pause ({Quantity.Time((long)first.TotalMilliseconds)})")
            : new RetryOptions
            {
                Attempts = (int?)arguments.GetValue(_attempts),
                FirstPause = first,
                LongestPause = longest,
                DeadLetterTopic = arguments.GetValue(_deadTopic),
            };
    }
}
