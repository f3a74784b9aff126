using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;

namespace Wiber.Fixtures.Client.Failover;

/// <summary>A node's HTTP API on a loopback port, a free one if none is given; the test decides what it answers.</summary>
internal sealed class FakeApiNode : IAsyncDisposable
{
    private readonly WebApplication _app;

    private FakeApiNode(WebApplication app) => _app = app;

    /// <summary>What to do with a request.</summary>
    public Func<HttpContext, string, Task> Answer { get; set; } = (_, _) => Task.CompletedTask;

    /// <summary>Handles health checks, which are not recorded.</summary>
    public Func<HttpContext, Task> Health { get; set; } = _ => Task.CompletedTask;

    /// <summary>Handles requests for a publish connection, which are not recorded. By default, the node has no such route.</summary>
    public Func<HttpContext, Task> PublishConnection { get; set; } =
        context => Task.FromResult(context.Response.StatusCode = StatusCodes.Status404NotFound);

    /// <summary>Requests in the order of their arrival.</summary>
    public ConcurrentQueue<Recorded> Requests { get; } = new();

    public Uri Uri { get; private set; } = null!;

    /// <param name="answer">What to do with a request.</param>
    /// <param name="port">Its port; 0 for a free one.</param>
    /// <param name="certificate">What it shows over TLS; null to speak in the clear.</param>
    public static async Task<FakeApiNode> StartAsync(
        Func<HttpContext, string, Task>? answer = null, int port = 0, ServerCertificate? certificate = null)
    {
        // The other builders watch the whole output folder for configuration files.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(System.Net.IPAddress.Loopback, port, listen =>
        {
            if (certificate is not null)
            {
                listen.UseHttps(certificate.Certificate);
            }
        }));
        var node = new FakeApiNode(builder.Build());
        if (answer is not null)
        {
            node.Answer = answer;
        }

        node._app.Run(node.HandleAsync);
        await node._app.StartAsync();
        node.Uri = new Uri(node._app.Urls.Single());
        return node;
    }

    /// <summary>An answer of JSON.</summary>
    public static Task JsonAsync(HttpContext context, string json, int status = 200)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = status < 400 ? "application/json" : "application/problem+json";
        return context.Response.WriteAsync(json);
    }

    public static Task ProblemAsync(HttpContext context, int status, string code, string more = "") =>
        JsonAsync(
            context, $$"""{"title":"{{code}}","status":{{status}},"detail":"said {{code}}","code":"{{code}}"{{more}}}""", status);

    /// <summary>What a follower answers to a write.</summary>
    public static Task RedirectAsync(HttpContext context, Uri leader)
    {
        context.Response.Headers.Location = new Uri(leader, context.Request.Path + context.Request.QueryString).AbsoluteUri;
        return ProblemAsync(context, 307, "not_leader", $",\"leaderUrl\":\"{leader}\"");
    }

    public static Task StoredAsync(HttpContext context, long offset = 0) =>
        JsonAsync(context, $$"""{"topic":"t","partition":0,"offset":{{offset}},"id":"i{{offset}}","duplicate":false}""");

    public static Task VersionAsync(HttpContext context, int clusterVersion) => JsonAsync(
        context, $$"""{"node":"n1","role":"leader","term":1,"commitIndex":1,"appliedIndex":1,"clusterVersion":{{clusterVersion}}}""");

    /// <summary>Passes a request to a real node, and drops the response headers that would reveal that node's address.</summary>
    public static async Task ForwardAsync(HttpContext context, string body, HttpClient node)
    {
        const string Lines = "application/x-ndjson";
        bool isLines = context.Request.ContentType == Lines;
        using var request = new HttpRequestMessage(
            new HttpMethod(context.Request.Method), context.Request.Path + context.Request.QueryString)
        {
            Content = body.Length == 0 ? null : new StringContent(body, null, isLines ? Lines : "application/json"),
        };
        foreach (string name in new[] { "Accept", "Wiber-Producer", "Wiber-Sequence" }.Where(context.Request.Headers.ContainsKey))
        {
            request.Headers.TryAddWithoutValidation(name, [.. context.Request.Headers[name]]);
        }

        using HttpResponseMessage response = await node.SendAsync(request, context.RequestAborted);
        context.Response.StatusCode = (int)response.StatusCode;
        foreach ((string name, IEnumerable<string> values) in response.Headers.Where(each => each.Key.EndsWith("-Offset", StringComparison.Ordinal)))
        {
            context.Response.Headers[name] = values.ToArray();
        }

        await response.Content.CopyToAsync(context.Response.Body);
    }

    public async ValueTask DisposeAsync() => await _app.DisposeAsync();

    private async Task HandleAsync(HttpContext context)
    {
        if (context.Request.Path == PublishFrame.Path)
        {
            await PublishConnection(context);
            return;
        }

        if (context.Request.Path == "/healthz")
        {
            await Health(context);
            return;
        }

        using var reader = new StreamReader(context.Request.Body, Encoding.UTF8);
        string body = await reader.ReadToEndAsync();
        HttpRequest request = context.Request;
        Requests.Enqueue(new Recorded(
            request.Path + request.QueryString,
            request.Headers["Wiber-Producer"].ToString(),
            request.Headers["Wiber-Sequence"].ToString(),
            request.ContentType,
            body));
        await Answer(context, body);
    }

    internal sealed record Recorded(string Target, string Producer, string Sequence, string? ContentType, string Body);
}
