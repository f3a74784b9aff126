using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Wiber.Client.Transport;
using Wiber.Protocol.Text;
using Wiber.Protocol.Transport;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>Posts alerts to a webhook. No error quotes the URL, because its path and query are usually secret.</summary>
/// <param name="url">The webhook.</param>
/// <param name="format">One of <see cref="WebhookBody.Formats"/>, or null to select it by the URL.</param>
internal sealed class WebhookReceiver(Uri url, string? format)
{
    private const int ResponseBytesMax = 4_096;
    private const int QuoteCharsMax = 300;

    /// <summary>Shorter parts of a URL, such as <c>hooks</c>, are ordinary words.</summary>
    private const int SecretCharsMin = 12;

    /// <summary>About an hour of retries. A reverse proxy rejects the URL too, while its service is being deployed.</summary>
    private const int RejectionsMax = 64;

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    public Uri Url => url;

    /// <summary>The format of the chat service that receives the posts, even if it gets the body of <c>json</c>.</summary>
    public string Service => format is null or WebhookBody.Json ? WebhookBody.Detect(url) : format;

    /// <summary>
    /// The time between two posts. Teams allows 25 in 300 seconds, and drops the rest after it has accepted them. Slack and Google Chat
    /// allow one per second. Discord has no fixed rate, and sends Retry-After.
    /// </summary>
    public TimeSpan Interval => TimeSpan.FromSeconds(Service switch { WebhookBody.Teams => 13, WebhookBody.Discord => 2, _ => 1 });

    /// <summary>The name for logs and errors.</summary>
    public string Name => $"the webhook at {url.Authority}";

    /// <summary>Returns null if the text is not an HTTP or HTTPS URL.</summary>
    public static Uri? ParseUrl(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? parsed) && parsed.Scheme is "http" or "https" ? parsed : null;

    /// <exception cref="DeliveryException">The webhook did not accept the alert.</exception>
    public async Task SendAsync(Alert alert, CancellationToken cancellationToken)
    {
        // Alerts are rare, so an idle connection would be stale. A redirect would turn the POST into a GET, which delivers nothing.
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { Timeout = Timeout.InfiniteTimeSpan };
        using HttpRequestMessage request = CreateRequest(alert);
        try
        {
            using HttpResponseMessage response =
                await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode)
            {
                // A proxy's own page can repeat its login.
                string quote = response.StatusCode == HttpStatusCode.ProxyAuthenticationRequired
                    ? ""
                    : Quote(await ReadStartAsync(response, cancellationToken).ConfigureAwait(false));
                RetryConditionHeaderValue? retry = response.Headers.RetryAfter;
                throw new DeliveryException($"{Name} returned HTTP status {(int)response.StatusCode}{(quote is "" ? "" : $": {quote}")}")
                {
                    RetryAfter = retry?.Delta ?? (retry?.Date - (response.Headers.Date ?? DateTimeOffset.UtcNow)) ?? TimeSpan.Zero,
                    AttemptsMax = response.StatusCode switch
                    {
                        HttpStatusCode.Gone => 1,
                        HttpStatusCode.NotFound when WebhookBody.Detect(url) != WebhookBody.Json => 1,
                        HttpStatusCode.NotFound or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden => RejectionsMax,
                        _ => null,
                    },
                };
            }
        }
        catch (Exception error) when (error is not DeliveryException && TransportError.IsFailedTry(error, cancellationToken))
        {
            throw new DeliveryException($"cannot post to {Name}: {ForwardProxy.Describe(error.GetBaseException())}");
        }
    }

    private static async Task<string> ReadStartAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        using var limit = new LinkedTimeout(TimeProvider.System, cancellationToken);
        limit.Restart(ResponseTimeout);
        try
        {
            byte[] start = new byte[ResponseBytesMax];
            Stream body = await response.Content.ReadAsStreamAsync(limit.Token).ConfigureAwait(false);
            int length = await body.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, limit.Token).ConfigureAwait(false);
            return Encoding.UTF8.GetString(start, 0, length);
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, cancellationToken))
        {
            // The status is still worth reporting.
            return "";
        }
    }

    private HttpRequestMessage CreateRequest(Alert alert)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, WebhookBody.AddQuery(url, format))
        {
            Content = new StringContent(WebhookBody.Create(alert, url, format), Encoding.UTF8, "application/json"),
        };
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("wiber", null));
        if (url.UserInfo.Length > 0)
        {
            byte[] login = Encoding.UTF8.GetBytes(Uri.UnescapeDataString(url.UserInfo) + (url.UserInfo.Contains(':') ? "" : ":"));
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(login));
        }

        return request;
    }

    /// <summary>Returns a response as one short line. An error page often repeats the URL, so its secrets are removed.</summary>
    private string Quote(string response)
    {
        IEnumerable<string> secrets = url.PathAndQuery.Split('/', '?', '&', '=').Where(part => part.Length >= SecretCharsMin)
            .Concat([url.PathAndQuery, url.AbsolutePath, url.UserInfo.Split(':', 2)[^1]])
            .SelectMany(part => (string[])[part, Uri.UnescapeDataString(part)])
            .Where(part => part.Length > 1)
            .OrderByDescending(part => part.Length);
        string text = secrets.Aggregate(response, (rest, secret) => rest.Replace(secret, "***", StringComparison.Ordinal));
        text = string.Join(' ', text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        return TerminalText.Escape(text.Length <= QuoteCharsMax ? text : $"{JobError.TakeStart(text, QuoteCharsMax)}…");
    }
}

/// <summary>A webhook did not accept an alert.</summary>
internal sealed class DeliveryException(string reason) : Exception(reason)
{
    /// <summary>The backoff that the receiver asked for, or zero.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>How many such failures in a row show that the webhook was deleted, or null if the failure is not about its URL.</summary>
    public int? AttemptsMax { get; init; }
}
