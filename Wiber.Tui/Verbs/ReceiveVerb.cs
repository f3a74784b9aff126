using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber receive</c>: prints what is in a topic, follows it, or consumes it in a group.</summary>
internal static class ReceiveVerb
{
    /// <summary>What who follows a topic on a terminal sees of what was said before.</summary>
    private const int ShownCount = 10;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("receive", "Print or follow the messages of a topic, or consume them.", $"""
            By default, prints the topic from the first message to its current end.

            With --follow, prints newly published messages until interrupted. On a terminal, it first prints the last {ShownCount}
            messages. It continues through node failures without losing or repeating a message, and waits for the topic if it does
            not exist yet.

            With --group, shares the partitions with the other members of the group, resumes from the committed offsets, and commits
            the messages it has printed. It runs until interrupted, or until --max is reached. If the process dies after printing a
            message but before committing it, the message is redelivered. A pipe requires --at-most-once, because the next command
            can fail after it has read a line. To commit a message only after a program has succeeded, use wiber run.

            With --queue, does the same as a worker of a queue that wiber queue create has declared: any number of workers share the
            messages, even of one partition, and only messages with the same key keep their order.

            {MessagePrinter.Notes}

            With --order timestamp, the time is the corrected sender timestamp, and a message that arrived too late to be sorted is
            prefixed with "(late) ".

            Examples:
              wiber receive chat
              wiber receive chat --follow
              wiber receive chat --partition 0 --from 1000 --max 10
              wiber receive orders --since 2h --sender ana --text refund
              wiber receive chat --from earliest --follow --json | jq -r .payload
              wiber receive sensors --follow --order timestamp --window 2s
              wiber receive orders --group billing
              wiber receive reports --queue reports --max 1
            """);
        Argument<string> topic = verb.AddArgument("TOPIC", "The topic.");
        var from = new Option<FetchStart?>("--from")
        {
            Description = "Where to start: earliest, latest or an offset. An offset requires --partition if the topic has several. With "
                + "--group, applies only if there is no committed offset, and partitions added later are read from "
                + "the start. Default: latest with --follow, otherwise earliest.",
            HelpName = "earliest|latest|N",
            CustomParser = ParseStart,
        };
        Option<DateTimeOffset?> since = FilterOptions.Time("--since", "Start with the first message at or after this time.");
        Func<ArgumentResult, long> parseMax = NumberRule.Whole("--max", 1);
        var max = new Option<long?>("--max", "-n")
        {
            Description = "Exit after N messages.",
            HelpName = "N",
            CustomParser = result => parseMax(result),
        };
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep printing new messages as they arrive." };
        var membership = new ConsumerArguments();
        var atMostOnce = new Option<bool>("--at-most-once")
        {
            Description = "With --group or --queue: commit each message before it is printed. Required if the output is a pipe.",
        };
        Option<string?> consistency = ConsistencyOption.Create();
        var order = new OrderOptions();
        var filters = new FilterOptions();
        verb.AddOptions([from, since, max, follow, .. membership.All, atMostOnce]);
        order.AddTo(verb);
        filters.AddTo(verb);
        verb.Options.Add(consistency);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(from) is not null && result.GetResult(since) is not null)
            {
                result.AddError("--from and --since cannot be used together; specify only one start position");
            }

            string? mode = membership.Validate(result);
            if (mode is null && result.GetResult(atMostOnce) is not null)
            {
                result.AddError("--at-most-once requires --group or --queue");
            }

            if (mode == "--queue" && result.GetResult(from) is not null)
            {
                result.AddError("--from does not apply to a queue; use wiber groups reset to move it");
            }

            if (result.GetResult(consistency) is not null && (mode is not null || result.GetResult(follow) is not null))
            {
                result.AddError(
                    "--consistency applies only to a one-time read; it cannot be used with --follow, --group or --queue");
            }

            order.Check(result);
            bool narrows = filters.All.Concat(order.All).Append(since).Append(follow)
                .Any(option => result.GetResult(option) is not null);
            if (mode is not null && narrows)
            {
                result.AddError(
                    $"{mode} cannot be used with --follow, --since, --order or a filter, because a consumer group always "
                    + "receives every message as it arrives");
            }
        });
        runner.AddKafka(verb);
        runner.Bind(verb, async context =>
        {
            ParseResult arguments = context.Arguments;
            string name = arguments.GetRequiredValue(topic);
            if (arguments.GetValue(follow) || membership.FindName(arguments) is not null)
            {
                context.EndWithReader();
            }

            if (membership.FindName(arguments) is { } groupName)
            {
                GroupConsumerOptions options = membership.Read(context, name) with { Start = arguments.GetValue(from) ?? FetchStart.Earliest };
                await ConsumeAsync(context, groupName, options, arguments.GetValue(atMostOnce), arguments.GetValue(max));
                return ExitCode.Done;
            }

            bool isFollowing = arguments.GetValue(follow);
            FetchStart? asked = arguments.GetValue(from)
                ?? (arguments.GetValue(since) is { } time ? FetchStart.Since(time) : null);
            TimestampOrder? byTime = order.Read(arguments);
            using WiberClient client = await context.ConnectToLeaderAsync();
            FetchStart start = asked ?? (isFollowing ? FetchStart.Latest : FetchStart.Earliest);
            if (isFollowing && context.Streams.IsOutputTerminal)
            {
                context.Error.WriteLine($"wiber: waiting for messages in {name}; press Ctrl+C to stop");
                if (asked is null && arguments.GetValue(max) is null)
                {
                    start = FetchStart.Last(ShownCount);

                    // A read in the order of timestamps cannot count from the end.
                    start = byTime is null ? start : await Reader(null).FindStartAsync(start, context.CancellationToken);
                }
            }

            TopicReader reader = Reader(byTime);
            await MessagePrinter.PrintAsync(
                context,
                token => (byTime, isFollowing) switch
                {
                    (null, true) => reader.FollowAsync(start, token),
                    (null, false) => reader.ReadAsync(start, token),
                    (_, true) => reader.FollowOrderedAsync(start, token),
                    (_, false) => reader.ReadOrderedAsync(start, token),
                },
                arguments.GetValue(max),
                isByTime: byTime is not null);
            return ExitCode.Done;

            TopicReader Reader(TimestampOrder? byTime) => new(
                new ClusterSource(
                    client,
                    name,
                    filters.Partition(arguments),
                    filters.Read(arguments),
                    context.Consistency.GetValueOrDefault(),
                    byTime),
                text => context.Error.WriteLine($"wiber: {text}"));
        });
        return verb;
    }

    private static async Task ConsumeAsync(
        CommandContext context, string group, GroupConsumerOptions options, bool isAtMostOnce, long? countMax)
    {
        if (context.Streams.IsOutputPipe && !isAtMostOnce)
        {
            throw new CommandException(
                ExitCode.Usage,
                "cannot commit messages that go to a pipe, because the next command may not process the lines that it reads; "
                    + "use wiber run or Receive-WiberMessage, redirect the output to a file, or accept losses with --at-most-once");
        }

        using WiberClient client = await context.ConnectAsync();

        // A committed line must have left this process's buffer.
        await using var output = new UnforgivingWriter(context.Output);
        options = options with
        {
            BeforeCommit = output.FlushAsync,
            Delivery = isAtMostOnce && !options.Queue ? Delivery.AtMostOnce : Delivery.AtLeastOnce,
        };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(client, group, options, context.CancellationToken);
        context.Error.WriteLine($"wiber: {ConsumerArguments.Describe(consumer, options)}");
        IAsyncEnumerable<Message> Receive(CancellationToken token) =>
            isAtMostOnce && options.Queue ? consumer.ReceiveAsync(token).Select(AcknowledgeAsync) : consumer.ReceiveAsync(token);
        await MessagePrinter.PrintAsync(context, output, Receive, countMax);

        // No further request marks the last message as printed.
        consumer.MarkDone();

        async ValueTask<Message> AcknowledgeAsync(Message job, CancellationToken token)
        {
            consumer.MarkDone();
            await consumer.CommitAsync(token);
            return job;
        }
    }

    private static FetchStart? ParseStart(ArgumentResult result)
    {
        string text = result.Tokens[0].Value;
        switch (text)
        {
            case "earliest":
                return FetchStart.Earliest;
            case "latest":
                return FetchStart.Latest;
        }

        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long offset))
        {
            return FetchStart.At(offset);
        }

        result.AddError($"--from must be earliest, latest or a non-negative offset, not \"{text}\"");
        return null;
    }
}
