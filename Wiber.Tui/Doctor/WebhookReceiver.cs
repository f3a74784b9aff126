using System.Net.Http.Headers;
using System.Text;
using Wiber.Client.Consuming;
using Wiber.Client.Diagnostics.Alerts;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Doctor;

/// <summary>Posts alerts as JSON. No error quotes the URL, because its path is usually a secret.</summary>
internal sealed class WebhookReceiver(Uri url) : IDisposable
{
    // A redirect would turn the POST into a GET, whose success delivers nothing.
    private readonly HttpClient _http =
        new(new SocketsHttpHandler { AllowAutoRedirect = false }) { Timeout = Timeout.InfiniteTimeSpan };

    /// <exception cref="MessageFailedException">The webhook did not accept the alert.</exception>
    public async Task SendAsync(Alert alert, CancellationToken cancellationToken)
    {
        // Chat services would turn "<!channel>" in a job's error into a mention, and "<URL|text>" into a link.
        AlertDocument document =
            AlertDocument.Of(alert) with { Text = alert.Text.Replace("<", "&lt;", StringComparison.Ordinal) };
        using var request = new HttpRequestMessage(HttpMethod.Post, url)
        {
            Content = new StringContent(JsonLine.Of(document), Encoding.UTF8, "application/json"),
        };

        // Alerts are rare, so an idle connection would be stale.
        request.Headers.ConnectionClose = true;
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("wiber", null));
        if (url.UserInfo.Length > 0)
        {
            byte[] login = Encoding.UTF8.GetBytes(Uri.UnescapeDataString(url.UserInfo) + (url.UserInfo.Contains(':') ? "" : ":"));
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(login));
        }

        try
        {
            using HttpResponseMessage response =
                await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
            if (!response.IsSuccessStatusCode)
            {
                throw new MessageFailedException(
                    $"the webhook at {url.Authority} returned HTTP status {(int)response.StatusCode}");
            }
        }
        catch (HttpRequestException error)
        {
            throw new MessageFailedException(
                $"cannot post to the webhook at {url.Authority}: {error.GetBaseException().Message}");
        }
    }

    public void Dispose() => _http.Dispose();
}
