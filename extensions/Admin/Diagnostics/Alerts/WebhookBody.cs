using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Wiber.Client.Diagnostics;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>Writes an alert in the format of a webhook, in which a job's text can neither mention anyone nor disguise a link.</summary>
internal static partial class WebhookBody
{
    public const string Json = "json";
    public const string Teams = "teams";
    public const string GoogleChat = "google-chat";
    public const string Discord = "discord";

    /// <summary>The limit of Discord. Google Chat accepts 4,096 characters, and Teams 28 KB.</summary>
    private const int ChatCharsMax = 2_000;

    private const int DiscordSuppressEmbeds = 1 << 2;

    private static readonly JsonSerializerOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static string[] Formats => [Json, Teams, GoogleChat, Discord];

    /// <summary>Returns the alert as one line of JSON for a program. Its text is unchanged.</summary>
    public static string ToJsonLine(Alert alert) => ListFields(alert, alert.Text).ToJsonString(Options);

    /// <param name="alert">The alert.</param>
    /// <param name="url">The webhook.</param>
    /// <param name="format">One of <see cref="Formats"/>, or null to select it by the URL.</param>
    public static string Create(Alert alert, Uri url, string? format)
    {
        string text = Mention().Replace(alert.Describe(arrow: "→"), "@\u200b").Replace("](", "] (", StringComparison.Ordinal);

        // Only Slack and Mattermost document an escape for the brackets of <!channel>, <users/all> and <URL|text>.
        string escaped = text.Replace("&", "&amp;", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal)
            .Replace(">", "&gt;", StringComparison.Ordinal);
        string chat = JobError.Summarize(text.Replace('<', '‹'), ChatCharsMax);
        JsonObject body = (format ?? Detect(url)) switch
        {
            // Any Logic App has such a URL, and its flow may read the fields.
            Teams => AddCard(format is null ? ListFields(alert, escaped) : [], chat),
            GoogleChat => new() { ["text"] = chat },
            Discord => new()
            {
                ["content"] = JobError.Summarize(DiscordMarkup().Replace(text.Replace('<', '‹'), @"\$0"), ChatCharsMax),
                ["allowed_mentions"] = new JsonObject { ["parse"] = new JsonArray() },
                ["flags"] = DiscordSuppressEmbeds,
            },
            _ => ListFields(alert, escaped),
        };
        return body.ToJsonString(Options);
    }

    /// <summary>Without <c>wait</c>, Discord reports success even for a message that it does not store.</summary>
    public static Uri AddQuery(Uri url, string? format) =>
        (format ?? Detect(url)) == Discord && !url.Query.Contains("wait=", StringComparison.Ordinal)
            ? new Uri($"{url.GetLeftPart(UriPartial.Query)}{(url.Query is "" ? '?' : '&')}wait=true")
            : url;

    /// <summary>Uses the path, because the host names differ by region, and have changed.</summary>
    public static string Detect(Uri url) =>
        url.AbsolutePath.EndsWith("/triggers/manual/paths/invoke", StringComparison.Ordinal) ? Teams
        : GoogleChatPath().IsMatch(url.AbsolutePath) ? GoogleChat
        : DiscordPath().IsMatch(url.AbsolutePath) ? Discord
        : Json;

    private static JsonObject ListFields(Alert alert, string text) => new()
    {
        ["text"] = text,
        ["change"] = alert.Change.ToString().ToLowerInvariant(),
        ["key"] = alert.Finding.Key,
        ["cluster"] = alert.Cluster,
        ["time"] = TimestampConverter.ToText(alert.Time),
        ["result"] = alert.Finding.Severity switch { FindingSeverity.Ok => "ok", FindingSeverity.Warning => "warn", _ => "fail" },
        ["check"] = alert.Finding.Check,
        ["target"] = alert.Finding.Target,
        ["message"] = alert.Finding.Message,
        ["action"] = alert.Finding.Action,
    };

    private static JsonObject AddCard(JsonObject body, string text)
    {
        // A TextBlock would read the text as Markdown, which consumes the \, _ and * of a path.
        var run = new JsonObject { ["type"] = "TextRun", ["text"] = text };
        var card = new JsonObject
        {
            ["$schema"] = "http://adaptivecards.io/schemas/adaptive-card.json",
            ["type"] = "AdaptiveCard",
            ["version"] = "1.2",
            ["body"] = new JsonArray(new JsonObject { ["type"] = "RichTextBlock", ["inlines"] = new JsonArray(run) }),
        };
        body["type"] = "message";
        body["attachments"] = new JsonArray(
            new JsonObject { ["contentType"] = "application/vnd.microsoft.card.adaptive", ["contentUrl"] = null, ["content"] = card });
        return body;
    }

    /// <summary>An @ inside a word, as in the id of a run, is not a mention, and must remain fit for copying.</summary>
    [GeneratedRegex("(?<![A-Za-z0-9])@|@(?=everyone|here|channel|all)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Mention();

    [GeneratedRegex(@"[\\_*~`|]")]
    private static partial Regex DiscordMarkup();

    [GeneratedRegex("^/v1/spaces/[^/]+/messages$")]
    private static partial Regex GoogleChatPath();

    [GeneratedRegex("^/api(/v[0-9]+)?/webhooks/[0-9]{17,}/[^/]+$")]
    private static partial Regex DiscordPath();
}
