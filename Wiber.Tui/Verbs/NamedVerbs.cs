using System.CommandLine;
using Wiber.Client;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary>What the verbs of topics and those of consumer groups share: things that a cluster keeps under a name.</summary>
/// <param name="runner">Runs them.</param>
/// <param name="noun">What one of them is.</param>
/// <param name="toJson">One as a line of JSON.</param>
/// <param name="toText">One as people read it.</param>
internal sealed class NamedVerbs<T>(
    CommandRunner runner, string noun, Func<T, string> toJson, Func<T, Palette, IEnumerable<string>> toText)
{
    /// <summary>The command that lists them and has the others below it. It omits those of queues, unless --all is specified.</summary>
    /// <param name="name">The name of the verb.</param>
    /// <param name="summary">What it does.</param>
    /// <param name="notes">Its help.</param>
    /// <param name="list">Returns the lines, and how many items it has omitted. Its last argument is whether to omit any.</param>
    /// <param name="others">The subcommands.</param>
    public Verb CreateList(
        string name,
        string summary,
        string notes,
        Func<WiberClient, CommandContext, bool, Task<(IEnumerable<string> Lines, int Omitted)>> list,
        params ReadOnlySpan<Verb> others)
    {
        var verb = new Verb(name, summary, notes);
        var explicitList = new Verb("list", $"List the {name}.", $"""
            Does the same as wiber {name}.

            Examples:
              wiber {name} list
            """);
        BindList(verb);
        BindList(explicitList);
        verb.Subcommands.Add(explicitList);
        foreach (Verb other in others)
        {
            verb.Subcommands.Add(other);
        }

        return verb;

        void BindList(Verb target)
        {
            var all = new Option<bool>("--all") { Description = $"Include the {name} of queues." };
            target.AddOptions(all, ConsistencyOption.Create());
            runner.AddKafka(target);
            runner.Bind(target, async context =>
            {
                using WiberClient client = await context.ConnectToLeaderAsync();
                (IEnumerable<string> lines, int omitted) = await list(client, context, !context.Arguments.GetValue(all));
                context.Print(lines);
                if (omitted > 0)
                {
                    context.Error.WriteLine($"wiber: not listed: {name} of queues ({omitted}); see wiber queue list, or add --all");
                }

                return ExitCode.Done;
            });
        }
    }

    public Verb CreateDescribe(string summary, string notes, Func<WiberClient, string, CancellationToken, Task<T>> find)
    {
        var verb = new Verb("describe", summary, notes);
        verb.Options.Add(ConsistencyOption.Create());
        Argument<string> name = AddName(verb);
        runner.Bind(verb, async context =>
        {
            using WiberClient client = await context.ConnectToLeaderAsync();
            Print(context, await find(client, context.Arguments.GetRequiredValue(name), context.CancellationToken));
            return ExitCode.Done;
        });
        return verb;
    }

    /// <summary>The verb that asks and deletes.</summary>
    /// <param name="summary">What it does.</param>
    /// <param name="notes">Its help.</param>
    /// <param name="question">What is asked, for a name.</param>
    /// <param name="delete">Deletes it.</param>
    /// <param name="findLosses">Describes what else is lost with it, for the prompt and the warnings.</param>
    public Verb CreateDelete(
        string summary,
        string notes,
        Func<string, string> question,
        Func<WiberClient, string, CancellationToken, Task> delete,
        Func<WiberClient, string, CancellationToken, Task<string[]>>? findLosses = null)
    {
        var verb = new Verb("delete", summary, notes);
        Argument<string> name = AddName(verb);
        Option<bool> yes = Confirmation.AddOption(verb);
        runner.Bind(verb, async context =>
        {
            string chosen = context.Arguments.GetRequiredValue(name);
            bool isConfirmed = context.Arguments.GetValue(yes);
            Confirmation.RequirePossible(context, isConfirmed);
            using WiberClient client = await context.ConnectAsync();
            string[] losses = findLosses is null ? [] : await findLosses(client, chosen, context.CancellationToken);
            Confirmation.Require(context, isConfirmed, question(chosen) + string.Concat(losses.Select(loss => $" Then {loss}.")));
            await delete(client, chosen, context.CancellationToken);
            Array.ForEach(losses, context.Warn);
            return ExitCode.Done;
        });
        return verb;
    }

    /// <summary>The argument that names one.</summary>
    public Argument<string> AddName(Verb verb) => verb.AddArgument(noun.ToUpperInvariant(), $"The {noun}.");

    public void Print(CommandContext context, T item) =>
        context.Print(context.IsJson ? [toJson(item)] : toText(item, context.Palette));
}
