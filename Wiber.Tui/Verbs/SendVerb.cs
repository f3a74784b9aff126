using System.Diagnostics;
using System.Text;
using Wiber.Admin.Importing;
using Wiber.Admin.Publishing;
using Wiber.Client;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Protocol.Files;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber send</c>: publishes a text, a file, or standard input a message a line.</summary>
internal static class SendVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("send", "Publish a message, or one for each line of standard input.", """
            By default, returns when the message is on disk on a majority of nodes, and prints its position:
            TOPIC[PARTITION]@OFFSET id=ID. If the text looks like an option, put it after --.

            Standard input can be UTF-8, or UTF-16 with a byte order mark, and is published in order, in batches. Each line is sent
            within about 20 ms, even if no more input follows. An empty line is an empty message. If a line is not acknowledged, the
            command reports its line number and exits with code 1. A summary is written to standard error.

            With --json, prints one line per message: {"topic", "partition", "offset", "id", "duplicate", "timestamp"}, plus
            "deliverAt" for a delayed message. If an ID belongs to a cancelled job, the line has "cancelled", and the exit code is 1.
            If it belongs to a message with another payload, the other messages are stored, and the exit code is 1.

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

    /// <summary>Returns the message that the arguments specify, or null if the messages are on standard input.</summary>
    /// <exception cref="CommandException">The message is not valid.</exception>
    public static async Task<OutgoingMessage?> ReadSingleAsync(CommandContext context, SendOptions options, MessageImport import)
    {
        OutgoingMessage template = import.Template;
        OutgoingMessage? single = context.Arguments.GetValue(options.Text) is { } text
            ? template with { Payload = Encoding.UTF8.GetBytes(text) }
            : context.Arguments.GetValue(options.File) is { } file
                ? await ReadFileAsync(context, file, import)
                : context.Arguments.GetValue(options.Null)
                    ? template with { IsPayloadNull = true }
                    : null;
        if (single is not null && import.FindProblem(single) is { } fault)
        {
            throw new CommandException(ExitCode.Usage, $"the message is {fault}");
        }

        return single;
    }

    private static async Task<int> RunAsync(CommandContext context, SendOptions options)
    {
        OutgoingMessage template = options.Template(context.Arguments);
        if (context.Arguments.GetValue(options.ExpectedOffset) is { } expectedOffset)
        {
            template = template with { ExpectedOffset = expectedOffset };
        }

        string topic = context.Arguments.GetRequiredValue(options.Topic);
        var import = new MessageImport(topic)
        {
            Template = template,
            Acks = options.ReadAcks(context.Arguments),
            Partition = context.Arguments.GetValue(options.Partition),
            PlainRemedy = SendOptions.PlainRemedy,
            BinaryRemedy = "specify --content-type",
        };
        OutgoingMessage? single = await ReadSingleAsync(context, options, import);
        using WiberClient client = await context.ConnectAsync();
        if (single is null)
        {
            return await SendLinesAsync(context, client, import, context.Arguments.GetValue(options.Ndjson));
        }

        IReadOnlyList<PublishAnswer> answers =
            await client.PublishAsync(topic, [single], import.Acks, import.Partition, context.CancellationToken);
        PublishAnswer result = PublishTally.HideRetries([single], answers)[0];
        Print(context, result);
        var dropped = new DroppedDuplicates();
        dropped.Add(result);
        return Finish(dropped);
    }

    private static async Task<int> SendLinesAsync(CommandContext context, WiberClient client, MessageImport import, bool isJson)
    {
        if (context.Streams.IsInputTerminal)
        {
            context.Error.WriteLine("type one message per line; press Ctrl+D to finish");
        }

        long start = Stopwatch.GetTimestamp();
        PublishAnswer? last = null;
        PublishTally tally = default;
        var dropped = new DroppedDuplicates();
        async Task AcknowledgedAsync(IReadOnlyList<PublishAnswer> answers)
        {
            tally = tally.Add(answers);
            dropped.Add(answers);
            last = answers[^1];
            if (context.IsJson)
            {
                foreach (PublishAnswer answer in answers)
                {
                    context.Output.WriteLine(JsonLine.Of(answer));
                }

                await context.Output.FlushAsync(context.CancellationToken);
            }
        }

        try
        {
            await import.PublishLinesAsync(client, context.Streams.Input, isJson, AcknowledgedAsync, context.CancellationToken);
        }
        catch (MessageImportException error)
        {
            throw new CommandException(ExitCode.Failed, error.LocalMessage, error.InnerException);
        }
        catch (OperationCanceledException)
        {
            context.Error.WriteLine($"interrupted: {tally}");
            throw;
        }

        long count = tally.Acknowledged;
        if (count == 1 && !context.IsJson)
        {
            Print(context, last!);
        }
        else if (count != 1)
        {
            double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
            string where = last is null
                ? ""
                : $", the last one at {MessageLine.Of(last with { Id = null }, isForTerminal: true)}";
            context.Error.WriteLine($"{tally} in {seconds:0.0} s ({count / seconds:0}/s){where}");
        }

        return Finish(dropped);
    }

    /// <summary>Reports the duplicates of cancelled jobs, and returns the exit code.</summary>
    public static int Finish(DroppedDuplicates dropped) =>
        dropped.Problem is { } problem ? throw new CommandException(ExitCode.Failed, $"{problem}; publish again with a new ID") : ExitCode.Done;

    private static void Print(CommandContext context, PublishAnswer answer) => context.Output.WriteLine(
        context.IsJson ? JsonLine.Of(answer) : MessageLine.Of(answer, context.Streams.IsOutputTerminal));

    private static async Task<OutgoingMessage> ReadFileAsync(CommandContext context, FileInfo file, MessageImport import)
    {
        if (!file.Exists)
        {
            throw new CommandException(ExitCode.Usage, $"--file {file}: the file does not exist");
        }

        try
        {
            // A pipe can block, and Ctrl+C must still end the command.
            Task<byte[]> reading = Task.Run(() => SharedFile.ReadAllBytes(file.FullName, MessageBatchLimits.PayloadBytesMax));
            return import.CreateMessage(await reading.WaitAsync(context.CancellationToken));
        }
        catch (TextEncodingException error)
        {
            throw new CommandException(ExitCode.Usage, $"--file {file}: {error.Message}; if it is binary, {import.BinaryRemedy}", error);
        }
        catch (IOException error)
        {
            throw new CommandException(ExitCode.Usage, $"--file {file}: {error.Message}", error);
        }
    }
}
