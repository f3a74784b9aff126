using System.CommandLine.Parsing;

namespace Wiber.Tui.CommandLine;

/// <summary>
/// Finds the options that the user may have meant differently. They are only warnings, because scripts rely on them.
/// </summary>
internal static class AmbiguousOptions
{
    public static IEnumerable<string> Find(CommandContext context)
    {
        CommandResult command = context.Arguments.CommandResult;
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
