using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Runtime.CompilerServices;
using Wiber.Admin.Queues;
using Wiber.Admin.Reading;
using Wiber.Admin.Text;
using Wiber.Client;
using Wiber.Client.Text;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber dead</c>: shows messages that groups gave up, and sends them back.</summary>
internal static class DeadVerb
{
    private const int SendBackBatch = 100;

    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("dead", "List, inspect and republish dead-lettered messages.", """
            A consumer group with an attempt limit (wiber run --attempts) moves a message that keeps failing to a dead-letter topic,
            by default TOPIC.dead, together with the failure reason and its original position. To discard all dead letters, delete
            that topic: wiber topics delete orders.dead. For the dead jobs of a queue, use wiber jobs QUEUE --state dead.

            Examples:
              wiber dead list orders.dead
              wiber dead show orders.dead 3
              wiber dead send-back orders.dead --all
            """);
        verb.Subcommands.Add(CreateList(runner));
        verb.Subcommands.Add(CreateShow(runner));
        verb.Subcommands.Add(CreateSendBack(runner));
        return verb;
    }

    public static TextTable CreateTable() =>
        new(">partition", ">offset", "from", "group", ">attempts", "reason") { Optional = [">attempts"], WrapsLast = true };

    public static Cell[] ToRow(DeadLetter letter) =>
    [
        Cell.Of(letter.Message.Partition),
        Cell.Of(letter.Message.Offset),
        new Cell(PlaceOf(letter)),
        new Cell(letter.Group),
        Cell.Of(letter.Attempts),
        new Cell(letter.Reason.Split('\n')[0].Trim()),
    ];

    private static Verb CreateList(CommandRunner runner)
    {
        var verb = new Verb("list", "List the dead letters of a topic.", """
            With --json, prints one message per line, like wiber receive. The reason and the original position are in the
            wiber-dead-* headers.

            Examples:
              wiber dead list orders.dead
            """);
        Argument<string> topic = AddTopic(verb);
        Option<int?> partition = AddPartition(verb);
        verb.Options.Add(ConsistencyOption.Create());
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectToLeaderAsync(await context.LoadClusterAsync());
            OwnTopics own = context.IsForPeople ? await OwnTopics.ReadAsync(client, context.CancellationToken) : new([]);
            var queues = new SortedSet<string>(StringComparer.Ordinal);
            TextTable table = CreateTable();
            await foreach (DeadLetter letter in ReadAsync(
                client, context, context.Arguments.GetRequiredValue(topic), context.Arguments.GetValue(partition)))
            {
                if (context.IsJson)
                {
                    context.Output.WriteLine(JsonLine.Of(letter.Message));
                }
                else
                {
                    table.Add(ToRow(letter));
                    queues.UnionWith(own.IsJob(letter) ? [letter.Group] : []);
                }
            }

            context.Print(context.IsJson ? [] : table.Lines(context.Palette));
            foreach (string queue in queues)
            {
                context.Error.WriteLine($"wiber: for the dead jobs of this queue, see: wiber jobs {ShellQuote.Sh(queue)} --state dead");
            }

            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateShow(CommandRunner runner)
    {
        var verb = new Verb("show", "Show one dead letter with its full failure reason.", """
            Examples:
              wiber dead show orders.dead 3
            """);
        Argument<string> topic = AddTopic(verb);
        var offset = new Argument<long>("OFFSET") { Description = "The message offset.", CustomParser = NumberRule.Whole("OFFSET", 0) };
        verb.Arguments.Add(offset);
        Option<int?> partition = AddPartition(verb);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectToLeaderAsync(await context.LoadClusterAsync());
            DeadLetter letter = await FindAsync(
                client,
                context.Arguments.GetRequiredValue(topic),
                context.Arguments.GetValue(partition),
                context.Arguments.GetValue(offset),
                context.CancellationToken);
            foreach (string line in context.IsJson ? [JsonLine.Of(letter.Message)] : Describe(letter))
            {
                context.Output.WriteLine(context.IsJson ? line : TerminalText.Escape(line));
            }

            return ExitCode.Done;
        });
        return verb;
    }

    private static Verb CreateSendBack(CommandRunner runner)
    {
        var verb = new Verb("send-back", "Republish dead letters to their original topic.", """
            Each message is appended to its original topic and removed from the dead-letter topic. Only the group that dead-lettered
            it receives it again; other groups skip it. If the command fails partway, run it again: messages are deduplicated. With
            --json, prints the new position of each message, like wiber send. A compacted topic rejects the message, because it would
            replace the current value of its key. --all skips the cancelled jobs of a queue.

            Examples:
              wiber dead send-back orders.dead 3 4
              wiber dead send-back orders.dead --all
            """);
        Argument<string> topic = AddTopic(verb);
        var offsets = new Argument<long[]>("OFFSET")
        {
            Description = "The offsets of the dead letters to republish.",
            Arity = ArgumentArity.ZeroOrMore,
            CustomParser = ParseOffsets,
        };
        var all = new Option<bool>("--all") { Description = "Republish all dead letters that are currently in the topic." };
        verb.Arguments.Add(offsets);
        verb.Options.Add(all);
        Option<int?> partition = AddPartition(verb);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(all) is null == (result.GetResult(offsets) is not { Tokens.Count: > 0 }))
            {
                result.AddError("specify either the offsets of the dead letters or --all");
            }
        });
        runner.Bind(verb, async context =>
        {
            string name = context.Arguments.GetRequiredValue(topic);
            int? wanted = context.Arguments.GetValue(partition);
            using WiberClient client = await context.ConnectToLeaderAsync(await context.LoadClusterAsync());
            IAsyncEnumerable<DeadLetter> letters = context.Arguments.GetValue(all)
                ? ReadAsync(client, context, name, wanted)
                : FindAllAsync(client, name, wanted, context.Arguments.GetRequiredValue(offsets), context.CancellationToken);
            bool isKept = false;
            bool skipsCancelled = context.Arguments.GetValue(all);
            await foreach (DeadLetter[] batch in letters.Chunk(skipsCancelled ? SendBackBatch : 1))
            {
                Dictionary<DeadLetter, string> cancelled = await client.FindSendBackWarningsAsync(batch, context.CancellationToken);
                foreach ((DeadLetter letter, string warning) in cancelled)
                {
                    context.Error.WriteLine(skipsCancelled
                        ? $"wiber: skipped offset {letter.Message.Offset}, whose job was cancelled; specify the offset to run it"
                        : $"wiber: {warning}");
                }

                await SendAsync(skipsCancelled ? Array.FindAll(batch, letter => !cancelled.ContainsKey(letter)) : batch);
            }

            if (isKept)
            {
                context.Error.WriteLine(
                    $"wiber: some messages were republished but not removed from {name}; removal requires an admin token, and fails if too "
                    + "many individual messages have already been deleted");
            }

            return ExitCode.Done;

            async Task SendAsync(DeadLetter[] batch)
            {
                try
                {
                    foreach (SentBackLetter sent in await client.SendBackAsync(batch, context.CancellationToken))
                    {
                        isKept |= !sent.IsRemoved;
                        context.Output.WriteLine(
                            context.IsJson ? JsonLine.Of(sent.Stored) : MessageLine.Of(sent.Stored, context.Streams.IsOutputTerminal));
                    }
                }
                catch (Exception error) when (batch.Length > 1 && error is WiberApiException { IsTransient: false } or ArgumentException)
                {
                    // The letters before the rejected one are still sent.
                    foreach (DeadLetter letter in batch)
                    {
                        await SendAsync([letter]);
                    }
                }
            }
        });
        return verb;
    }

    private static Argument<string> AddTopic(Verb verb) => verb.AddArgument("TOPIC", "The dead-letter topic, such as orders.dead.");

    private static Option<int?> AddPartition(Verb verb)
    {
        Option<int?> partition = NumberOption.Partition("The partition, if the topic has more than one.");
        verb.Options.Add(partition);
        return partition;
    }

    private static long[]? ParseOffsets(ArgumentResult result)
    {
        long[] offsets = new long[result.Tokens.Count];
        for (int i = 0; i < offsets.Length; i++)
        {
            if (!long.TryParse(result.Tokens[i].Value, NumberStyles.None, CultureInfo.InvariantCulture, out offsets[i]))
            {
                result.AddError($"OFFSET must be a non-negative integer, not \"{result.Tokens[i].Value}\"");
                return null;
            }
        }

        return offsets;
    }

    private static async IAsyncEnumerable<DeadLetter> ReadAsync(
        WiberClient client, CommandContext context, string topic, int? partition)
    {
        var source = new ClusterSource(client, topic, partition, consistency: context.Consistency ?? ReadConsistency.Linearizable);
        var reader = new TopicReader(source, context.Error.WriteLine);
        bool isFound = false;
        await foreach (Message message in reader.ReadAsync(FetchStart.Earliest, context.CancellationToken))
        {
            // Others may publish there too.
            if (DeadLetter.Find(message) is { } letter)
            {
                isFound = true;
                yield return letter;
            }
        }

        string deadTopic = topic + DeadLetter.TopicSuffix;
        if (!isFound && (await client.GetTopicsAsync(context.CancellationToken)).Any(each => each.Topic == deadTopic))
        {
            throw new CommandException(ExitCode.Usage, $"the messages that failed in topic {topic} are in another topic; specify {deadTopic}");
        }
    }

    private static async IAsyncEnumerable<DeadLetter> FindAllAsync(
        WiberClient client,
        string topic,
        int? partition,
        IEnumerable<long> offsets,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (long offset in offsets)
        {
            yield return await FindAsync(client, topic, partition, offset, cancellationToken);
        }
    }

    private static async Task<DeadLetter> FindAsync(
        WiberClient client, string topic, int? partition, long offset, CancellationToken cancellationToken)
    {
        partition = await client.ResolvePartitionAsync(topic, partition, "--partition", cancellationToken);
        FetchAnswer answer = await client.FetchAsync(
            topic, FetchStart.At(offset), 1, partition: partition, cancellationToken: cancellationToken);
        return answer.Messages is [var message] && message.Offset == offset && DeadLetter.Find(message) is { } letter
            ? letter
            : throw new CommandException(
                ExitCode.Failed,
                $"there is no dead letter at offset {offset} in partition {partition} of {topic}; run wiber dead list {topic}");
    }

    private static string PlaceOf(DeadLetter letter) =>
        string.Create(CultureInfo.InvariantCulture, $"{TerminalText.Escape(letter.Topic)}[{letter.Partition}]@{letter.Offset}");

    private static IEnumerable<string> Describe(DeadLetter letter)
    {
        yield return $"from      {PlaceOf(letter)}";
        yield return $"stored    {(letter.Time is { } time ? TimestampConverter.ToText(time) : "-")}";
        yield return $"group     {letter.Group}";
        yield return $"attempts  {letter.Attempts}";
        yield return $"id        {letter.Id ?? "-"}";
        yield return $"key       {letter.Message.Key ?? "-"}";
        yield return $"payload   {MessageText.Payload(letter.Message)}";
        foreach (string line in letter.Reason.Split('\n'))
        {
            yield return $"reason    {line.TrimEnd('\r')}";
        }
    }
}
