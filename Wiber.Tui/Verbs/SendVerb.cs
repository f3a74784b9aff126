using System.Diagnostics;
using System.Text;
using System.Text.Unicode;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;
using Wiber.Tui.Sending;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber send</c>: publishes a text, a file, or standard input a message a line.</summary>
internal static class SendVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("send", "Publish a message, or one message for each line of standard input.", """
            Returns when the message is on disk on a majority of nodes, and prints its position: TOPIC[PARTITION]@OFFSET id=ID. If
            the text looks like an option, put it after --.

            Standard input can be UTF-8 or UTF-16, and is published in order, in batches. Each line is sent within about 20 ms, even
            if no more input follows. An empty line is an empty message. If a line is not acknowledged, the command reports its line
            number and exits with code 1. A summary is written to standard error.

            With --json, prints one line per message: {"topic", "partition", "offset", "id", "duplicate", "timestamp"}, plus
            "deliverAt" for a delayed message.

            Examples:
              wiber send chat "hello" --sender alice
              wiber send chat -- "--json"
              wiber send orders --file order.json --content-type application/json --header source=web
              wiber send payments "42" --id payment-4711         stored once, even if you run it again
              wiber send reminders "call ana" --delay 2h         delivered in two hours; it waits in wiber.delayed until then
              wiber send customers --key 4711 --null             a tombstone for customer 4711
              seq 100000 | wiber send numbers
              tail -f app.log | wiber send logs --key app
              wiber receive orders --json | wiber send orders-copy --ndjson
            """);
        var options = new SendOptions();
        options.AddTo(verb);
        runner.AddKafka(verb);
        runner.Bind(verb, context => RunAsync(context, options));
        return verb;
    }

    private static async Task<int> RunAsync(CommandContext context, SendOptions options)
    {
        OutgoingMessage template = options.Template(context.Arguments);
        OutgoingMessage? single = context.Arguments.GetValue(options.Text) is { } text
            ? template with { Payload = Encoding.UTF8.GetBytes(text) }
            : context.Arguments.GetValue(options.File) is { } file
                ? await ReadFileAsync(context, file, template)
                : context.Arguments.GetValue(options.Null)
                    ? template with { IsPayloadNull = true }
                    : null;
        if (single is { IsPayloadNull: false } && PayloadCheck.Find(single.Payload.Span, single.ContentType) is { } fault)
        {
            throw new CommandException(ExitCode.Usage, $"the message is {fault}");
        }

        using WiberClient client = await context.ConnectAsync();
        var publisher = new ClusterPublisher(
            client,
            context.Arguments.GetRequiredValue(options.Topic),
            options.ReadAcks(context.Arguments),
            context.Arguments.GetValue(options.Partition));
        if (single is null)
        {
            ILineFormat format = context.Arguments.GetValue(options.Ndjson) ? new JsonLines(template) : new PayloadLines(template);
            return await SendLinesAsync(context, publisher, format);
        }

        IReadOnlyList<PublishAnswer> answers = await publisher.PublishAsync([single], context.CancellationToken);
        Print(context, answers[0]);
        return ExitCode.Done;
    }

    private static async Task<int> SendLinesAsync(CommandContext context, ClusterPublisher publisher, ILineFormat format)
    {
        if (context.Streams.IsInputTerminal)
        {
            context.Error.WriteLine("type one message per line; press Ctrl+D to finish");
        }

        long start = Stopwatch.GetTimestamp();
        PublishAnswer? last = null;
        var sender = new LineSender(publisher, format, async answers =>
        {
            last = answers[^1];
            if (context.IsJson)
            {
                foreach (PublishAnswer answer in answers)
                {
                    context.Output.WriteLine(JsonLine.Of(answer));
                }

                await context.Output.FlushAsync(context.CancellationToken);
            }
        });
        try
        {
            await sender.SendAsync(context.Streams.Input, new LineBatchOptions(), context.CancellationToken);
        }
        catch (OperationCanceledException)
        {
            context.Error.WriteLine($"interrupted: {sender.AcknowledgedCount} messages acknowledged");
            throw;
        }

        if (sender.AcknowledgedCount == 1 && !context.IsJson)
        {
            Print(context, last!);
        }
        else if (sender.AcknowledgedCount != 1)
        {
            double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
            string where = last is null
                ? ""
                : $", the last one at {MessageLine.Of(last with { Id = null }, isForTerminal: true)}";
            context.Error.WriteLine(
                $"{sender.AcknowledgedCount} messages acknowledged in {seconds:0.0} s "
                + $"({sender.AcknowledgedCount / seconds:0}/s){where}");
        }

        return ExitCode.Done;
    }

    private static void Print(CommandContext context, PublishAnswer answer) => context.Output.WriteLine(
        context.IsJson ? JsonLine.Of(answer) : MessageLine.Of(answer, context.Streams.IsOutputTerminal));

    private static async Task<OutgoingMessage> ReadFileAsync(CommandContext context, FileInfo file, OutgoingMessage template)
    {
        if (!file.Exists)
        {
            throw new CommandException(ExitCode.Usage, $"--file {file}: the file does not exist");
        }

        if (file.Length > MessageBatchLimits.PayloadBytesMax)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"--file {file} is {file.Length} bytes, which exceeds the maximum message size of {MessageBatchLimits.PayloadBytesMax} "
                + "bytes");
        }

        byte[] payload = await File.ReadAllBytesAsync(file.FullName, context.CancellationToken);
        if (template.ContentType is { } said)
        {
            // Bytes that nobody calls text stay what they are: they may be a key that only begins like a text.
            bool isText = PayloadForm.IsText(said) || PayloadForm.IsJson(said);
            return template with { Payload = isText ? InputText.ToUtf8(payload).ToArray() : payload };
        }

        if (Utf8.IsValid(payload))
        {
            return template with { Payload = payload };
        }

        if (InputText.FindEncoding(payload) is not UTF8Encoding)
        {
            context.Error.WriteLine(
                $"wiber: sending {file} as binary data; if it is UTF-16 text, add --content-type text/plain to send it as text");
        }

        return template with { Payload = payload, ContentType = "application/octet-stream" };
    }
}
