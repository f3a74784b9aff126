using System.CommandLine;
using System.CommandLine.Parsing;
using Wiber.Client.Text;

namespace Wiber.Tui.CommandLine;

/// <summary>Accepts or corrects the command names that users know from other tools and from sibling commands.</summary>
internal static class CommandNames
{
    public const string List = "list";

    private static readonly string[] Deleting = ["delete", "remove"];

    /// <summary>These list without a subcommand.</summary>
    private static readonly string[] Listing = ["topics", "groups", "jobs", "transactions", "quotas"];

    /// <summary>Each command, with the guesses of one or two words that mean it. Commas separate guesses, and bars alternatives.</summary>
    private static readonly (string Command, string Guesses)[] Meanings =
    [
        ("send", "publish|produce|pub|post"),
        ("receive", "consume|subscribe|sub|read|cat|messages"),
        ("receive TOPIC --follow", "tail|follow|watch"),
        ("gateway", "dashboard|web|ui"),
        ("doctor", "health|problems|alerts|check"),
        ("schedule", "cron"),
        ("monitor", "top|tui"),
        ("status", "ps|nodes|leader|info|cluster, cluster|node status|info|list"),
        ("up", "cluster start|up"),
        ("down", "shutdown|stop-all, cluster stop|down"),
        ("kill NODE", "failover"),
        ("init", "cluster init|create"),
        ("--version", "version"),
        ("queue list", "queues|ls|list, queue ls, jobs queues"),
        ("queue show QUEUE", "workers"),
        ("queue create", "declare, queue new|declare, create|new queue"),
        ("queue show", "queue status|describe|info|stats|get|workers"),
        ("queue set", "queue update|alter|edit|limit"),
        ("queue pause", "pause, queue stop|suspend"),
        ("queue delete", "queue rm|drop"),
        ("queue resume", "resume"),
        ("queue start", "enqueue|submit, jobs start|add|create|new|submit|run|send|enqueue, queue add|send|push|submit|enqueue"),
        ("queue run", "work|handler|handlers, worker run|start, queue work|worker|consume"),
        ("jobs", "queue jobs"),
        ("jobs QUEUE --state dead", "failed, jobs dead|failed, queue dead|failed"),
        ("jobs show", "jobs describe|get|status|info|logs|log|output|result"),
        ("jobs retry", "retry, jobs restart|rerun|requeue, queue retry"),
        ("jobs cancel", "cancel, jobs stop|kill|delete|remove|rm, queue cancel"),
        ("jobs cancel QUEUE --state waiting", "purge, queue|jobs purge|clear|empty"),
        ("jobs wait", "wait, queue wait"),
        ("schedule create", "schedule add|new"),
        ("schedule create --force", "schedule set|update|edit|alter"),
        ("schedule remove", "schedule rm"),
        ("schedule history", "runs, schedule show|describe|runs"),
        ("topics create", "create|new topic"),
        ("topics describe", "topics show|info|get"),
        ("groups describe", "groups show|info|get"),
    ];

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

    /// <summary>Returns the error for a command line whose command is unknown, and the command whose help applies; or null.</summary>
    public static (string Error, string? Command)? Correct(ParseResult parsed)
    {
        // The parser takes "start" for a queue in "jobs start mail", and for a command in "job start mail".
        Token[] values = [.. ListOptionValues(parsed.RootCommandResult)];
        string[] words =
        [
            .. parsed.Tokens.Where(token => token.Value is [not '-', ..] && !values.Any(value => ReferenceEquals(value, token)))
                .Select(token => token.Value),
        ];
        Command parent = parsed.RootCommandResult.Command;
        while (words is [var word, ..] && parent.Subcommands.FirstOrDefault(each => each.Name == word || each.Aliases.Contains(word)) is { } inner)
        {
            (parent, words) = (inner, words[1..]);
        }

        if (parent.Subcommands.Count == 0 || words is [] || parsed.UnmatchedTokens is not [[not '-', ..], ..])
        {
            return null;
        }

        string[] known = [.. parent.Subcommands.Where(each => !each.Hidden).Select(each => each.Name)];
        string? nearest = Spelling.FindNearest(words[0], known);
        bool isRoot = parent is RootCommand;
        string? pair = !isRoot ? FindMeaning(parent.Name, words[0])
            : words is [var first, var second, ..]
                ? FindMeaning(first, second) ?? (nearest is null ? null : FindMeaning(nearest, second))
            : null;
        if ((pair ?? (isRoot ? FindMeaning(words[0]) : null)) is { } meant)
        {
            string guess = string.Join(' ', words.Take(isRoot && pair is not null ? 2 : 1));
            string command = string.Join(' ', meant.Split(' ').TakeWhile(word => char.IsLower(word[0])));
            string? option = parsed.Tokens.Select(token => OptionNames.FindMeaning(command, token.Value)).FirstOrDefault(each => each is not null);
            return (
                $"unknown command \"{guess}\"; did you mean wiber {(option is null ? meant : $"{command} QUEUE {option}")}?", $"wiber {command}");
        }

        string hint = parent.Name == "jobs" && words.Length == 2
                ? $"expected one of: {string.Join(", ", known)}, as in wiber jobs show {words[0]} {words[1]}"
            : nearest is not null ? $"did you mean {nearest}?"
            : isRoot ? "wiber --help --all lists the commands"
            : parent.Name == "worker"
                ? $"to run a worker, use wiber queue run {words[0]} -- PROGRAM, or as a service wiber worker install {words[0]} -- PROGRAM"
            : Spelling.Suggest(words[0], known);
        return ($"unknown command \"{words[0]}\"; {hint}", null);
    }

    private static IEnumerable<Token> ListOptionValues(CommandResult command) => command.Children.SelectMany(
        child => child switch { OptionResult option => option.Tokens, CommandResult inner => ListOptionValues(inner), _ => [] });

    private static string? FindMeaning(params string[] words) => Array.Find(Meanings, meaning => meaning.Guesses.Split(", ")
        .Select(guess => guess.Split(' '))
        .Any(guess => guess.Length == words.Length
            && guess.Zip(words).All(each => each.First.Split('|').Contains(each.Second, StringComparer.OrdinalIgnoreCase)))).Command;
}
