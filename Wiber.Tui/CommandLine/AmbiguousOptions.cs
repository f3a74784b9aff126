using System.CommandLine.Parsing;
using Wiber.Client.Text;

namespace Wiber.Tui.CommandLine;

/// <summary>Finds the options that the user may have meant differently. They are only warnings, because scripts rely on them.</summary>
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

        if (context.HasTimeout && command.Command is Verb { DefinesJobs: true })
        {
            yield return "--timeout limits the request to the cluster, not a job; for that, use wiber queue set --time-limit";
        }
    }
}
