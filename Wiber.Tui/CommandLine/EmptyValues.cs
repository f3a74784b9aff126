using System.CommandLine.Parsing;

namespace Wiber.Tui.CommandLine;

/// <summary>Rejects empty values. An unset shell variable, as in <c>--config "$FILE"</c>, must not select the default.</summary>
internal static class EmptyValues
{
    /// <summary>Returns an error for each empty option or argument of a command and its parents.</summary>
    public static IEnumerable<string> Find(CommandResult command)
    {
        foreach (SymbolResult child in command.Children.Where(each => each.Tokens.Any(token => token.Value.Length == 0)))
        {
            if (((child as OptionResult)?.Option.Name ?? (child as ArgumentResult)?.Argument.Name) is { } name
                && !MayBeEmpty(command.Command.Name, name))
            {
                yield return $"{name} is empty; specify a value";
            }
        }

        foreach (string error in command.Parent is CommandResult parent ? Find(parent) : [])
        {
            yield return error;
        }
    }

    /// <summary>These values select nothing, or Apache Kafka's empty key, which a Wiber node rejects as a filter.</summary>
    public static bool MayBeEmpty(string command, string name) => name is "TEXT" or "PROGRAM" or "--token-file" or "--member"
        || (command is "send" or "request" or "receive" or "history" && name is "--key" or "--key-base64")
        || (command is "send" or "request" && name is "--id" or "--sender" or "--recipient" or "--content-type");
}
