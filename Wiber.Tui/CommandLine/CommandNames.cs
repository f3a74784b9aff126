using System.CommandLine;
using Wiber.Client.Text;

namespace Wiber.Tui.CommandLine;

/// <summary>Accepts or corrects the command names that users know from other tools and from sibling commands.</summary>
internal static class CommandNames
{
    public const string List = "list";

    private static readonly string[] Deleting = ["delete", "remove"];

    /// <summary>These list without a subcommand.</summary>
    private static readonly string[] Listing = ["topics", "groups", "jobs", "transactions", "quotas"];

    private static readonly Dictionary<string, string> Suggestions = new(StringComparer.OrdinalIgnoreCase)
    {
        ["publish"] = "send",
        ["produce"] = "send",
        ["consume"] = "receive",
        ["subscribe"] = "receive",
        ["queues"] = "queue or groups",
        ["dashboard"] = "gateway",
        ["web"] = "gateway",
        ["health"] = "doctor",
        ["problems"] = "doctor",
        ["cron"] = "schedule",
    };

    /// <summary>Makes <c>list</c>, <c>delete</c> and <c>remove</c> aliases of the subcommands that have those effects.</summary>
    public static void AddAliases(Command parent)
    {
        foreach (Command command in parent.Subcommands)
        {
            string[] names = command.Name switch
            {
                "delete" or "remove" or "revoke" or "uninstall" => Deleting,
                "status" => [List],
                _ => [],
            };
            foreach (string name in names.Except([command.Name]))
            {
                command.Aliases.Add(name);
            }
        }
    }

    /// <summary>Returns the arguments without a <c>list</c> after a command that lists by default, or null if there is none.</summary>
    /// <remarks>A subcommand would change the meaning of <c>wiber jobs list</c> for a queue of that name.</remarks>
    public static string[]? WithoutList(string[] args, ParseResult parsed) =>
        parsed.UnmatchedTokens.Count > 0 && parsed.CommandResult.Command.Name is var name && Listing.Contains(name)
        && Array.IndexOf(args, List, Array.IndexOf(args, name)) is > 0 and var at
            ? [.. args[..at], .. args[(at + 1)..]]
            : null;

    public static string Suggest(string word, Command parent) => parent is RootCommand && Suggestions.TryGetValue(word, out string? name)
        ? $"did you mean {name}?"
        : Spelling.Suggest(word, [.. parent.Subcommands.Where(each => !each.Hidden).Select(each => each.Name)]);
}
