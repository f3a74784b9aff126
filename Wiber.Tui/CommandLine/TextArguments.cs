using System.CommandLine;

namespace Wiber.Tui.CommandLine;

/// <summary>
/// Keeps texts from being taken for options that they only begin like. To the parser <c>-hello</c> is <c>-h</c> with something
/// behind it, <c>/?</c> asks for help, and <c>--json: what is it?</c> sets <c>--json</c>.
/// </summary>
internal static class TextArguments
{
    /// <summary>The arguments, with such texts behind <c>--</c>, where the parser leaves them alone.</summary>
    public static string[] Protect(string[] args, Command root)
    {
        Command verb = root;
        Dictionary<string, Option> options = OptionsOf(root);
        var kept = new List<string>();
        var texts = new List<string>();
        int given = 0;
        int end = Array.IndexOf(args, "--") is >= 0 and var found ? found : args.Length;
        for (int i = 0; i < end; i++)
        {
            string arg = args[i];
            if (given == 0 && verb.Subcommands.FirstOrDefault(each => each.Name == arg || each.Aliases.Contains(arg)) is { } inner)
            {
                verb = inner;
                options = options.Concat(OptionsOf(inner)).DistinctBy(each => each.Key).ToDictionary();
                kept.Add(arg);
                continue;
            }

            Reading reading = Read(arg, options);

            // The first argument is a name; what looks like an option in its place asks for help.
            bool isText = reading == Reading.Misread && given > 0 && given < verb.Arguments.Count;
            (isText ? texts : kept).Add(arg);
            given += isText || reading == Reading.Argument ? 1 : 0;
            if (reading == Reading.OptionBeforeValue && i + 1 < end)
            {
                kept.Add(args[++i]);
            }
        }

        return texts.Count == 0 ? args : [.. kept, "--", .. texts, .. args.Skip(end + 1)];
    }

    private static Dictionary<string, Option> OptionsOf(Command command) => command.Options
        .SelectMany(option => option.Aliases.Append(option.Name).Select(name => (name, option)))
        .ToDictionary(StringComparer.Ordinal);

    private static Reading Read(string arg, Dictionary<string, Option> options)
    {
        if (options.TryGetValue(arg, out Option? option))
        {
            return arg[0] == '/' ? Reading.Misread : TakesValue(option) ? Reading.OptionBeforeValue : Reading.Option;
        }

        int mark = arg.AsSpan().IndexOfAny(':', '=');
        if (mark > 0 && options.TryGetValue(arg[..mark], out option))
        {
            string value = arg[(mark + 1)..];
            bool isSentence = arg[mark] == ':' && value.Length > 0 && char.IsWhiteSpace(value[0]);
            return !isSentence && (TakesValue(option) || value.Length == 0 || bool.TryParse(value, out _))
                ? Reading.Option
                : Reading.Misread;
        }

        return arg is ['-', not '-', _, ..] ? ReadBundle(arg, options) : Reading.Argument;
    }

    /// <summary>Reads options of one letter in one argument; the last of them may have its value behind it.</summary>
    private static Reading ReadBundle(string arg, Dictionary<string, Option> options)
    {
        for (int i = 1; i < arg.Length; i++)
        {
            if (!options.TryGetValue($"-{arg[i]}", out Option? option))
            {
                return i == 1 ? Reading.Argument : Reading.Misread;
            }

            if (TakesValue(option))
            {
                break;
            }
        }

        return Reading.Option;
    }

    private static bool TakesValue(Option option) => option.Arity.MinimumNumberOfValues > 0;

    /// <summary>What the parser takes an argument for.</summary>
    private enum Reading
    {
        Argument,
        Option,
        OptionBeforeValue,

        /// <summary>An option, though it is written like none.</summary>
        Misread,
    }
}
