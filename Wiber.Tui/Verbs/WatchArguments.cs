using System.CommandLine;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Security;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Workers;

namespace Wiber.Tui.Verbs;

/// <summary>The options of a problem watcher, which <c>wiber doctor</c> and <c>wiber worker install</c> share.</summary>
internal sealed class WatchArguments(string description)
{
    public const string WebhookVariable = "WIBER_WEBHOOK";

    private const int FileBytesMax = 16_384;

    public Option<bool> Watch { get; } = new("--watch") { Description = description };

    public Option<string?> Webhook { get; } = new("--webhook")
    {
        Description = $"With --watch, post each alert to this URL. Default without a program: {WebhookVariable}.",
        HelpName = "URL",
    };

    public Option<string?> WebhookFile { get; } = new("--webhook-file")
    {
        Description = "With --watch, post each alert to the URL in this file, which other users must not be able to read.",
        HelpName = "FILE",
    };

    public Option<string?> Format { get; } = new Option<string?>("--webhook-format")
    {
        Description = "The body for the webhook: json, teams, google-chat or discord. Default: recognized by the URL, otherwise json.",
        HelpName = "FORMAT",
    }.AcceptOnlyFromAmong(WebhookBody.Formats);

    /// <summary>Checks the receiver now, because the first alert may come months later. Returns the webhook, or null.</summary>
    /// <exception cref="CommandException">The receiver cannot work, or there are two.</exception>
    public static WebhookReceiver? ReadReceiver(ParseResult arguments, string[] program)
    {
        string? given = arguments.GetValue<string?>("--webhook");
        if (arguments.GetValue<string?>("--webhook-file") is { } path)
        {
            if (given is not null)
            {
                throw new CommandException(ExitCode.Usage, "specify either --webhook or --webhook-file, not both");
            }

            FileRights.RequireUnreadByOthers(path);
            given = InputText.ReadFile(path, FileBytesMax).Trim();
        }

        string? format = arguments.GetValue<string?>("--webhook-format");
        string? text = given ?? (program is [] ? Environment.GetEnvironmentVariable(WebhookVariable) : null);
        if (program is not [])
        {
            ProgramCheck.Require(
                given is null ? program
                    : throw new CommandException(ExitCode.Usage, "specify either --webhook or a program, not both"));
        }

        if (given is null && string.IsNullOrEmpty(text))
        {
            return format is null ? null : throw new CommandException(ExitCode.Usage, "--webhook-format requires --webhook");
        }

        return WebhookReceiver.ParseUrl(text) is { } url
            ? new WebhookReceiver(url, format)
            : throw new CommandException(
                ExitCode.Usage,
                $"{(given is null ? WebhookVariable : "the webhook")} must be a URL that starts with https:// or http://");
    }
}
