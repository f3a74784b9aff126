using System.CommandLine;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Handlers;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary>The program of a worker and the options for running it, whichever way the command selects its messages.</summary>
internal sealed class ProgramArguments
{
    private const long GraceMsDefault = 10_000;

    private readonly Argument<string[]> _program = new("PROGRAM")
    {
        Description = "The program and its arguments, after --.",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<long?> _max = new("--max", "-n")
    {
        Description = "Exit after N messages are done, dead or cancelled. With --parallel, messages in flight also finish.",
        HelpName = "N",
        CustomParser = result => NumberRule.Whole("--max", 1)(result),
    };

    private readonly Option<long?> _parallel = NumberOption.Whole(
        "--parallel", 1, 256, "Process up to N messages at a time, 1 to 256. Default: 1.");

    private readonly Option<long?> _timeLimit = NumberOption.Time(
        "--time-limit", GroupConsumerOptions.TimeLimitMax,
        "Stop the program and fail the attempt after this time, up to 7d, or 0 for no limit. "
            + "Default: a queue's policy, otherwise 0.");

    private readonly Option<long?> _shutdownGrace = NumberOption.Time(
        "--shutdown-grace", GroupConsumerOptions.TimeLimitMax,
        "How long running programs may continue after Ctrl+C or SIGTERM, up to 7d. Default: 10s.");

    private readonly Option<bool> _reply = new("--reply")
    {
        Description = "Reply to each request with the program's standard output. Requests that have already timed out are skipped.",
    };

    public Argument Program => _program;

    public IEnumerable<Option> All => [_max, _parallel, _timeLimit, _shutdownGrace, _reply];

    /// <summary>Joins a group or queue, and runs the program for its messages.</summary>
    /// <param name="context">The command.</param>
    /// <param name="group">The name of the group or queue.</param>
    /// <param name="options">The consumer's options. Those that the user specified here override them.</param>
    /// <param name="usesPayloadFile">Whether the payload is in a file instead of on standard input.</param>
    public async Task<int> RunAsync(CommandContext context, string group, GroupConsumerOptions options, bool usesPayloadFile)
    {
        ParseResult arguments = context.Arguments;
        string[] command = arguments.GetRequiredValue(_program);
        if (command[0].StartsWith('-'))
        {
            throw new CommandException(ExitCode.Usage, $"unknown option {command[0]}; the program and its arguments follow --");
        }

        if (ServiceLink.IsOpen)
        {
            ProgramCheck.Require(command);
        }

        var grace = TimeSpan.FromMilliseconds(arguments.GetValue(_shutdownGrace) ?? GraceMsDefault);
        bool usesTerminal = arguments.GetValue(_shutdownGrace) is null or 0;
        using SignalSentinel? signals = ProgramStarter.SharesProcessGroup(usesTerminal) ? new() : null;
        using var streams = new WorkerStreams(context.Streams);
        var handler = new MessageProgram(command, group, context.IsJson, streams, arguments.GetValue(_reply), context.CancellationToken)
        {
            UsesTerminal = usesTerminal,
            UsesPayloadFile = usesPayloadFile,
            Signals = signals,
        };
        using var work = new ProgramWork(arguments.GetValue(_max) ?? long.MaxValue, grace, context.Error, context.CancellationToken);
        options = options with
        {
            Parallel = (int?)arguments.GetValue(_parallel) ?? options.Parallel,
            TimeLimit = arguments.GetValue(_timeLimit) switch
            {
                null => options.TimeLimit,
                0 => Timeout.InfiniteTimeSpan,
                long limitMs => TimeSpan.FromMilliseconds(limitMs),
            },
            OnFailure = failure =>
            {
                streams.Log(Describe(failure, options.Queue));
                work.Count(failure);
            },
        };
        using WiberClient client = await context.ConnectAsync();
        await using GroupConsumer consumer = await (options.Queue
            ? GroupConsumer.JoinQueueAsync(client, group, queue => options with { Topics = queue.Topics }, context.CancellationToken)
            : GroupConsumer.JoinAsync(client, group, options, context.CancellationToken));
        context.Error.WriteLine($"wiber: {ConsumerArguments.Describe(consumer, options)}{(ServiceLink.IsOpen ? "" : "; press Ctrl+C to stop")}");
        ServiceLink.ReportReady(grace);
        ReplySender? replies = arguments.GetValue(_reply) ? new ReplySender(client, handler, streams, work.Abort) : null;
        await work.RunAsync(consumer, replies is null ? handler.RunAsync : replies.HandleAsync);
        return ExitCode.Done;
    }

    private static string Describe(MessageFailure failure, bool isJob)
    {
        Message message = failure.Message;
        string next = failure switch
        {
            { DeadLetter: not null } when isJob => "the job is dead",
            { DeadLetter: { } dead } => $"dead-lettered to {dead.Topic}[{dead.Partition}]@{dead.Offset}",
            { Pause: { } pause } => $"retrying in {Quantity.Time((long)pause.TotalMilliseconds)}",
            _ => "not retried, because it was cancelled or is no longer in its topic",
        };
        string name = isJob ? $"job {TerminalText.Escape(JobNames.Of(message))}" : $"{message.Topic}[{message.Partition}]@{message.Offset}";
        return $"{name} failed, attempt {failure.Attempt}, {failure.Reason}; {next}";
    }
}
