using System.CommandLine;
using System.CommandLine.Help;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Docs;

/// <summary>Renders docs/reference/commands.md from the command tree that --help shows.</summary>
internal static class CommandReference
{
    private const string Introduction = """
        `wiber COMMAND --help` shows the same text, and `wiber --version` prints the version. The [CLI guide](../guides/console.md) has an
        introduction, the exit codes and the environment variables.
        """;

    /// <summary>Returns the Markdown blocks of the page.</summary>
    public static IEnumerable<string> Render(RootCommand root) =>
    [
        "# Command reference",
        Introduction,
        Index(root, "wiber"),
        "## Global options",
        Markdown.Table(["Option", "Description"], Options(root).Select(Row)),
        .. Subcommands(root).SelectMany(command => RenderCommand(command, $"wiber {command.Name}", "##")),
    ];

    private static IEnumerable<string> RenderCommand(Command command, string path, string level)
    {
        yield return $"{level} {path}";
        yield return Markdown.Escape(command.Description!)
            + string.Concat(command.Aliases.Order(StringComparer.Ordinal).Select(alias => $" Alias: `{alias}`."));
        string usage = string.Join(' ', command.Arguments.Select(Usage).Prepend(path));
        yield return Markdown.Code("text", command.Subcommands.Count > 0 ? $"{usage} [command] [options]" : $"{usage} [options]");

        string[][] rows = [.. command.Arguments.Select(Row), .. Options(command).Select(Row)];
        if (rows.Length > 0)
        {
            yield return Markdown.Table(["Argument or option", "Description"], rows);
        }

        if (command.Subcommands.Count > 0)
        {
            yield return Index(command, path);
        }

        if (command is Verb { Notes.Length: > 0 } verb)
        {
            yield return Markdown.Code("text", verb.Notes.TrimEnd());
        }

        foreach (string block in Subcommands(command).SelectMany(each => RenderCommand(each, $"{path} {each.Name}", $"{level}#")))
        {
            yield return block;
        }
    }

    private static string Index(Command parent, string path) => Markdown.Table(
        ["Command", "Description"],
        Subcommands(parent).Select(each => new[] { Markdown.Link($"{path} {each.Name}"), Markdown.Escape(each.Description!) }));

    private static IEnumerable<Command> Subcommands(Command command) => command.Subcommands.Where(each => !each.Hidden);

    // System.CommandLine localizes the descriptions of its own two options, which would make the page depend on the culture.
    private static IEnumerable<Option> Options(Command command) =>
        command.Options.Where(option => !option.Hidden && option is not (HelpOption or VersionOption));

    private static string Usage(Argument argument)
    {
        string name = argument.Name + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
        return argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? $"[{name}]" : name;
    }

    private static string[] Row(Argument argument) =>
        [$"`{argument.Name}`", Describe(argument, argument.HasDefaultValue ? argument.GetDefaultValue() : null)];

    private static string[] Row(Option option)
    {
        string names = string.Join(", ", option.Aliases.Order(StringComparer.Ordinal).Append(option.Name));
        string value = option.ValueType == typeof(bool) || option.ValueType == typeof(bool?) ? "" : $" {option.HelpName ?? "VALUE"}";
        string description = Describe(option, option.HasDefaultValue ? option.GetDefaultValue() : null);
        return [$"`{names}{value}`", option.Required ? $"{description} Required." : description];
    }

    private static string Describe(Symbol symbol, object? defaultValue)
    {
        string text = Markdown.Escape(symbol.Description ?? "");
        return defaultValue is null or bool or Array || text.Contains("Default: ", StringComparison.Ordinal)
            ? text
            : FormattableString.Invariant($"{text} Default: {defaultValue}.");
    }
}
