using System.CommandLine.Parsing;
using Wiber.Client.Text;

namespace Wiber.Tui.CommandLine;

/// <summary>
/// Finds the options that the user may have meant differently. They are only warnings, because scripts rely on them.
/// </summary>
internal static class AmbiguousOptions
{
    public static IEnumerable<string> Find(CommandContext context)
    {
        CommandResult command = context.Arguments.CommandResult;
        foreach (OptionResult option in command.Children.OfType<OptionResult>().Where(each => each.Option.HelpName == "TIME"))
        {
            if (option.Tokens is [var value] && Quantity.FindAmbiguity(value.Value) is { } ambiguity)
            {
                yield return $"{option.Option.Name} uses minutes, but {ambiguity}";
            }
        }

        if (command.Command is not Verb { DefinesJobs: true })
        {
            yield break;
        }

        if (command.Children.OfType<ArgumentResult>().FirstOrDefault(each => each.Argument.Name == "TEXT")
                is { Tokens: [{ Value: ['-', '-', >= 'a' and <= 'z', ..] text }] }
            && !context.Arguments.Tokens.Any(token => token.Type == TokenType.DoubleDash))
        {
            yield return $"{text} is not an option, so it is the payload; if you meant that, put -- before it";
        }

        if (command.Children.OfType<OptionResult>().FirstOrDefault(each => each.Option.Name == "--at")
                ?.GetValueOrDefault<DateTimeOffset?>() < DateTimeOffset.UtcNow.AddMinutes(-1))
        {
            yield return "--at is in the past, so the job is due now";
        }

        if (context.HasTimeout)
        {
            yield return "--timeout limits the request to the cluster, not a job; for that, use wiber queue set --time-limit";
        }
    }
}
