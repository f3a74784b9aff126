using System.CommandLine;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary>The options of a problem watcher, which <c>wiber doctor</c> and <c>wiber worker install</c> share.</summary>
internal sealed class WatchArguments(string description)
{
    public const string WebhookVariable = "WIBER_WEBHOOK";

    public Option<bool> Watch { get; } = new("--watch") { Description = description };

    public Option<string?> Webhook { get; } = new("--webhook")
    {
        Description = $"With --watch, post each alert to this URL as JSON. Default without a program: {WebhookVariable}.",
        HelpName = "URL",
    };

    /// <summary>Checks the receiver now, because the first alert may come months later. Returns the webhook, or null.</summary>
    /// <exception cref="CommandException">The receiver cannot work, or there are two.</exception>
    public static Uri? ReadReceiver(ParseResult arguments, string[] program)
    {
        string? given = arguments.GetValue<string?>("--webhook");
        if (program is not [])
        {
            ProgramCheck.Require(
                given is null ? program
                    : throw new CommandException(ExitCode.Usage, "specify either --webhook or a program, not both"));
            return null;
        }

        return (given ?? Environment.GetEnvironmentVariable(WebhookVariable)) is not { Length: > 0 } text ? null
            : Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" ? url
            : throw new CommandException(
                ExitCode.Usage,
                $"{(given is null ? WebhookVariable : "--webhook")} must be a URL that starts with https:// or http://");
    }
}
