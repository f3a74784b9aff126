using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Api;
using Wiber.Client.Diagnostics;
using Wiber.Client.Transport;
using Wiber.Fixtures.Client.Failover;
using Wiber.FrontEndTests.Tui;
using Wiber.Tui.CommandLine;

namespace Wiber.FrontEndTests.Client.Alerts;

/// <summary>Each chat service gets the body that it documents, and a failure reveals its cause but no secret.</summary>
public sealed class WebhookTests
{
    private const string TeamsPath = "/powerautomate/automations/direct/workflows/1/triggers/manual/paths/invoke?sp=%2Ftriggers&sig=s";
    private const string GooglePath = "/v1/spaces/AAAA/messages?key=k&token=t%3D";
    private const string DiscordPath = "/api/webhooks/123456789012345678/token";

    private const string Markup =
        "@channel (@here) x@everyone a.@ana <!channel> <users/all> <@1> <at>Ana</at> &#64;all [fix](http://127.0.0.1/) <http://127.0.0.1/|fix>";

    [Theory]
    [InlineData("teams", TeamsPath, null)]
    [InlineData("teams", "/relay", "teams")]
    [InlineData("google-chat", GooglePath, null)]
    [InlineData("google-chat", "/relay", "google-chat")]
    [InlineData("discord", DiscordPath, null)]
    [InlineData("discord", "/relay?thread_id=1", "discord")]
    [InlineData("json", "/hooks/ops", null)]
    [InlineData("json", DiscordPath + "/slack", null)]
    [InlineData("json", TeamsPath, "json")]
    public async Task A_service_shows_the_alert_with_its_remedy_and_without_a_mention(string service, string path, string? format)
    {
        await using FakeApiNode webhook = await FakeApiNode.StartAsync();
        string? shown = null;
        webhook.Answer = (context, body) => Task.FromResult(shown = Show(service, context.Request, body));
        string message = $"job import@2027-01-04: {Markup} {new string('界', format is null && service == "teams" ? 2_500 : 5_000)}";

        await new WebhookReceiver(new Uri(webhook.Uri, path), format).SendAsync(CreateAlert(message), default);

        Assert.StartsWith(path, Assert.Single(webhook.Requests).Target, StringComparison.Ordinal);
        Assert.Matches("^Problem in shop: Dead jobs import: job import@2027-01-04: .* → Retry it.$", shown);
        Assert.DoesNotMatch(@"<|@(channel|here|everyone|ana|1)|\]\(", shown);
        Assert.Matches(service == "json" ? "&lt;at&gt;Ana.* &amp;#64;all" : "‹at>Ana.* &#64;all", shown);
    }

    [Theory]
    [InlineData("/hooks/ops")]
    [InlineData(TeamsPath)]
    public void A_receiver_that_may_read_the_fields_gets_them_unchanged(string path)
    {
        JsonNode body = JsonNode.Parse(WebhookBody.Create(CreateAlert(Markup), new Uri($"http://127.0.0.1{path}"), format: null))!;

        string[] fields = ["change", "key", "cluster", "time", "result", "check", "target", "message", "action"];
        Assert.Equal(
            ["new", "dead-jobs/import", "shop", "1970-01-01T00:00:00.000000Z", "warn", "Dead jobs", "import", Markup, "Retry it."],
            fields.Select(field => (string?)body[field]));
    }

    [Theory]
    [InlineData("teams", TeamsPath, @"\\fs1\export\_in *a* `b`")]
    [InlineData("discord", DiscordPath, @"\\\\fs1\\export\\\_in \*a\* \`b\`")]
    public async Task A_path_is_not_read_as_Markdown(string service, string path, string expected)
    {
        await using FakeApiNode webhook = await FakeApiNode.StartAsync();
        string? shown = null;
        webhook.Answer = (context, body) => Task.FromResult(shown = Show(service, context.Request, body));

        await new WebhookReceiver(new Uri(webhook.Uri, path), format: null).SendAsync(CreateAlert(@"\\fs1\export\_in *a* `b`"), default);

        Assert.Contains($": {expected} ", shown, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/hooks/secret\n", ExitCode.Done, "accepted the test alert")]
    [InlineData(" secret and more", ExitCode.Usage, "must be a URL")]
    public async Task The_URL_can_come_from_a_file(string path, int exitCode, string notice)
    {
        await using FakeApiNode webhook = await FakeApiNode.StartAsync();
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, $"http://{webhook.Uri.Authority}{path}");

        ConsoleRun run = await ConsoleRun.OfAsync(["doctor", "--test-alert", "--config", "absent.toml", "--webhook-file", file]);

        File.Delete(file);
        Assert.Equal((exitCode, exitCode == ExitCode.Done ? 1 : 0), (run.ExitCode, webhook.Requests.Count));
        Assert.Contains(notice, run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejection_has_the_start_of_the_response_without_the_secrets_and_its_backoff()
    {
        await using FakeApiNode webhook = await FakeApiNode.StartAsync((context, _) =>
        {
            (context.Response.StatusCode, context.Response.Headers.RetryAfter) = (429, "90");
            return context.Response.WriteAsync($"Cannot POST /hooks/ops:\n  key k0123456789abc=\u001b {new string('x', 100_000)}");
        });
        var receiver = new WebhookReceiver(new Uri(webhook.Uri, "/hooks/ops?key=k0123456789abc%3D"), format: null);

        DeliveryException error = await Assert.ThrowsAsync<DeliveryException>(() => receiver.SendAsync(CreateAlert("dead"), default));

        Assert.Matches(@"returned HTTP status 429: Cannot POST \*\*\*: key \*\*\*\\x1b x{200,300}…$", error.Message);
        Assert.Equal(TimeSpan.FromSeconds(90), error.RetryAfter);
    }

    [Theory]
    [InlineData(403)]
    [InlineData(502)]
    public async Task The_error_for_a_rejected_tunnel_omits_the_password_of_the_proxy(int status)
    {
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, _) => Task.FromResult(context.Response.StatusCode = status));
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = new WebProxy($"http://me:madeup@{proxy.Uri.Authority}") });
        var target = new Uri($"https://{proxy.Uri.Authority}");
        HttpRequestException rejection = await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(target));

        WiberApiException error = NodeResponse.Unreachable(target, rejection);

        Assert.Contains($"HTTP status {status}", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("madeup", error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(202, ExitCode.Done, "accepted the test alert")]
    [InlineData(400, ExitCode.Failed, "HTTP status 400: no such channel")]
    public async Task A_test_alert_is_sent_once_without_a_cluster(int status, int exitCode, string notice)
    {
        string? shown = null;
        await using FakeApiNode webhook = await FakeApiNode.StartAsync((context, body) =>
        {
            (shown, context.Response.StatusCode) = (Show("teams", context.Request, body), status);
            return context.Response.WriteAsync("no such channel");
        });

        ConsoleRun run = await ConsoleRun.OfAsync(
            ["doctor", "--test-alert", "--config", "absent.toml", "--webhook", $"{webhook.Uri}relay", "--webhook-format", "teams"]);

        Assert.Single(webhook.Requests);
        Assert.StartsWith("Test alert for Wiber: ", shown, StringComparison.Ordinal);
        Assert.Contains(notice, run.Error, StringComparison.Ordinal);
        Assert.Equal(exitCode, run.ExitCode);
    }

    private static Alert CreateAlert(string message) =>
        new(AlertChange.New, ClusterFinding.Warning("Dead jobs", "import", message, "Retry it."), "shop", DateTimeOffset.UnixEpoch);

    /// <summary>Enforces the documented format of a service, and returns the text that it would show.</summary>
    private static string Show(string service, HttpRequest request, string json)
    {
        JsonObject body = JsonNode.Parse(json)!.AsObject();
        Assert.StartsWith("application/json", request.ContentType, StringComparison.Ordinal);
        switch (service)
        {
            case "teams":
                Assert.InRange(Encoding.UTF8.GetByteCount(json), 0, 28_000);
                JsonNode attachment = Assert.Single(body["attachments"]!.AsArray())!;
                JsonNode block = Assert.Single(attachment["content"]!["body"]!.AsArray())!;
                Assert.Equal(
                    "message application/vnd.microsoft.card.adaptive AdaptiveCard 1.2 RichTextBlock",
                    $"{body["type"]} {attachment["contentType"]} {attachment["content"]!["type"]} {attachment["content"]!["version"]} {block["type"]}");
                JsonNode run = Assert.Single(block["inlines"]!.AsArray())!;
                Assert.Equal("TextRun", (string?)run["type"]);
                return (string)run["text"]!;
            case "google-chat":
                Assert.Equal("text", Assert.Single(body).Key);
                Assert.InRange(((string)body["text"]!).Length, 1, 4_096);
                return (string)body["text"]!;
            case "discord":
                Assert.Equal("true", request.Query["wait"]);
                Assert.Empty(body["allowed_mentions"]!["parse"]!.AsArray());
                Assert.InRange(((string)body["content"]!).Length, 1, 2_000);
                return (string)body["content"]!;
            default:
                Assert.False(body.ContainsKey("attachments"));
                return (string)body["text"]!;
        }
    }
}
