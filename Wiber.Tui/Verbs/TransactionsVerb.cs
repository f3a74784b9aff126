using System.CommandLine;
using Wiber.Client;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary><c>wiber transactions</c>: lists and aborts open transactions.</summary>
internal static class TransactionsVerb
{
    public static Verb Create(CommandRunner runner)
    {
        var verb = new Verb("transactions", "List and abort open transactions.", """
            Without a subcommand, lists the open transactions, the oldest first. Readers of a partition stop at the offset after @.
            With --json: {"transactions": [{"transactionalId", "number", "started", "timeoutMs", "partitions": [{"topic",
            "partition", "firstOffset"}], "groups"}]}.

            Examples:
              wiber transactions
              wiber transactions abort billing-1
            """);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectAsync();
            IReadOnlyList<OpenTransaction> open = await client.GetOpenTransactionsAsync(context.CancellationToken);
            context.Print(context.IsJson ? [JsonLine.Of(new OpenTransactionList { Transactions = open })] : ToLines(open, context.Palette));
            return ExitCode.Done;
        });
        verb.Subcommands.Add(CreateAbort(runner));
        return verb;
    }

    private static Verb CreateAbort(CommandRunner runner)
    {
        var verb = new Verb("abort", "Abort the open transaction of a producer.", """
            Discards the transaction's messages and offsets, and fences its producer. Asks for confirmation unless you specify --yes.

            Examples:
              wiber transactions abort billing-1
            """);
        Argument<string> id = verb.AddArgument("ID", "The producer's transactional id.");
        Option<bool> yes = Confirmation.AddOption(verb);
        runner.Bind(verb, async context =>
        {
            string chosen = context.Arguments.GetRequiredValue(id);
            Confirmation.Require(context, context.Arguments.GetValue(yes), $"Abort the open transaction of {chosen}?");
            using WiberClient client = await context.ConnectAsync();
            await client.AbortTransactionAsync(chosen, number: null, context.CancellationToken);
            return ExitCode.Done;
        });
        return verb;
    }

    private static IEnumerable<string> ToLines(IReadOnlyList<OpenTransaction> transactions, Palette palette)
    {
        var table = new TextTable("id", ">age", ">timeout", "partitions") { WrapsLast = true };
        foreach (OpenTransaction open in transactions)
        {
            table.Add(
                // A Kafka client chooses the id, and may put terminal escape sequences in it.
                new Cell(string.Concat(open.TransactionalId.Select(each => char.IsControl(each) ? '?' : each))),
                new Cell(Quantity.RoughTime(Math.Max(0, (long)(DateTimeOffset.UtcNow - open.Started).TotalMilliseconds))),
                new Cell(Quantity.Time(open.TimeoutMs)),
                new Cell(string.Join(' ', open.Partitions.Select(
                    each => $"{each.Topic}[{each.Partition}]{(each.FirstOffset is { } offset ? $"@{offset}" : "")}"))));
        }

        return transactions.Count == 0 ? ["no open transactions"] : table.Lines(palette);
    }
}
