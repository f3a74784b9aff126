using System.Net;
using System.Net.Sockets;
using System.Text;
using CsCheck;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Wiber.Client.Configuration;
using Wiber.Fixtures;
using Wiber.Node.Api;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Publishing;
using Wiber.Protocol.Api;

namespace Wiber.UnitTests.Api.Publishing;

/// <summary>
/// Goal: Kestrel accepts every request that the fast path accepts, and reads the same values from it. Method: generated requests that
/// <see cref="PlainPost"/> accepts go to Kestrel with the node's limits, which echoes what it has read. They share one connection, so
/// Kestrel must also find the same end of each request and keep the connection open.
/// </summary>
public sealed class PlainPostDifferentialTests
{
    private const string EndOfEcho = "<end>";
    private static readonly int Requests = SeededSearch.Scale(60_000);

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private static readonly Gen<string> Hosts = Gen.OneOf(
        Gen.OneOf("localhost", "127.0.0.1:7000", "[::1]:7000", "[::1]", "node_1.example."),
        Join(Gen.OneOf("a", "B", "1", "99999999999", ":", "::", "[", "]", ".", "-", "xn--", "XN--", " ", "@", "/", "%", ",", ""), 5));

    private static readonly Gen<string> Numbers = Gen.Frequency(
        (4, Gen.ULong.Select(number => $"{number}")),
        (1, Gen.OneOf("0", "007", "+1", "-1", "1 1", "1,1", "0x1", "1.0", "", "18446744073709551615", "18446744073709551616")));

    private static readonly Gen<string> OptionalHeaders = Gen.Select(
        Gen.OneOf(
            Gen.OneOf(
                "Content-Type: application/json", "content-type:APPLICATION/JSON; charset=utf-8", "Content-Type: application/x-ndjson",
                "Connection: keep-alive", "Connection: close", "Accept: */*", "Accept:", "Accept-Encoding: gzip", "Host:",
                "Transfer-Encoding: chunked", "Content-Length: 2", "Expect: 100-continue"),
            Gen.OneOf(1, 4_000, 9_000, 33_000).Select(length => $"User-Agent: {new string('u', length)}"),
            Gen.Select(Numbers, Numbers, (producer, sequence) => $"Wiber-Producer: {producer}\r\nWiber-Sequence:{sequence} ")),
        Gen.Frequency((12, Gen.Const(1)), (1, Gen.Const(2))),
        Gen.Int[0, 20],
        (header, repeats, rare) => string.Concat(Enumerable.Repeat($"{header}\r\n", rare == 0 && header.Length < 40 ? 101 : repeats)));

    private static readonly Gen<string> Targets = Gen.Select(
        Gen.Frequency((6, Gen.Const("orders")), (1, Join(Gen.OneOf("a", ".", ":", "%41", "%2F", "?", "#", " ", "\\", "é", ""), 3))),
        Gen.OneOf("", "?acks=quorum"),
        (topic, query) => $"/v1/topics/{topic}/messages{query}");

    private static readonly Gen<string> WellFormed = Gen.Select(
        Targets,
        Join(OptionalHeaders, 2),
        Hosts,
        Join(OptionalHeaders, 1),
        Gen.OneOf("", "0", " ", "+"),
        Gen.OneOf("", "{}", "{\"payload\": 1}", "\r\n\r\n"),
        (target, before, host, after, padding, body) =>
            $"POST {target} HTTP/1.1\r\n{before}Host: {host}\r\n{after}Content-Length: {padding}{body.Length}\r\n\r\n{body}");

    /// <summary>Half of the requests have one byte inserted or replaced.</summary>
    private static readonly Gen<byte[]> Generated = Gen.Select(
        WellFormed,
        Gen.Int[0, 3],
        Gen.Int[0, 1_000_000],
        Gen.OneOf(Gen.Char["\0\t\n\r :;,"], Gen.Char['\0', '\u00ff']),
        (request, edit, position, inserted) => Encoding.Latin1.GetBytes(
            edit > 1 ? request : request.Remove(position % request.Length, edit).Insert(position % request.Length, $"{inserted}")));

    [Fact]
    public async Task Kestrel_accepts_and_reads_alike_every_request_that_the_fast_path_accepts()
    {
        await using WebApplication kestrel = await StartKestrelAsync();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, new Uri(kestrel.Urls.Single()).Port);
        var random = new PCG(stream: 1, seed: 1);
        int accepted = 0;
        for (int i = 0; i < Requests; i++)
        {
            byte[] request = Generated.Generate(random, null, out _);
            if (PlainPost.TryRead(request, out PlainPost post))
            {
                string expected = Describe(
                    Encoding.Latin1.GetString(post.Topic), post.AsksQuorum, Encoding.Latin1.GetString(post.Host), post.Identity, post.Body);
                string response = await ExchangeAsync(client, request);
                Assert.True(
                    response.StartsWith("HTTP/1.1 200 ", StringComparison.Ordinal) && response.EndsWith(expected, StringComparison.Ordinal),
                    $"request {i}:\n{Encoding.Latin1.GetString(request)}\nfast path:\n{expected}\nKestrel:\n{response}");
                accepted++;
            }
        }

        Assert.InRange(accepted, Requests / 30, Requests / 2);
    }

    private static Gen<string> Join(Gen<string> part, int partsMax) => part.Array[0, partsMax].Select(parts => string.Concat(parts));

    private static string Describe(string topic, bool asksQuorum, string host, (ulong, ulong)? identity, ReadOnlySpan<byte> body) =>
        $"topic={topic} quorum={asksQuorum} host={host} identity={identity} body={Convert.ToHexString(body)}{EndOfEcho}";

    private static async Task<WebApplication> StartKestrelAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => new Listeners(options, [IPAddress.Loopback], null, new ConnectedClients())
            .AddHttp(new NodeConfig { Id = "n1", Host = "127.0.0.1", Port = 0 }, new NodeLimits(new LimitOptions())));
        WebApplication app = builder.Build();
        app.MapPost("/v1/topics/{topic}/messages", EchoAsync);
        await app.StartAsync();
        return app;
    }

    /// <summary>Reads the request with the helpers that <see cref="PublishEndpoint"/> uses. They throw for a request that it rejects.</summary>
    private static async Task EchoAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Assert.False(RequestContentType.IsLines(request.ContentType));
        using var body = new MemoryStream();
        await request.Body.CopyToAsync(body);
        (ulong, ulong)? identity = Query.Header(request, WiberHeaders.Producer) is { } producer
            ? (producer, Query.Header(request, WiberHeaders.Sequence)!.Value)
            : null;
        string echo = Describe(Query.Topic(context), request.Query["acks"] == "quorum", request.Host.Value!, identity, body.ToArray());
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(echo);
        await context.Response.WriteAsync(echo);
    }

    private static async Task<string> ExchangeAsync(Socket client, byte[] request)
    {
        await client.SendAsync(request);
        byte[] buffer = new byte[4096];
        string response = "";
        int received;
        do
        {
            received = await client.ReceiveAsync(buffer).WaitAsync(Deadline);
            response += Encoding.UTF8.GetString(buffer, 0, received);
        }
        while (received > 0
            && !response.EndsWith(EndOfEcho, StringComparison.Ordinal)
            && !response.Contains("Content-Length: 0\r\n", StringComparison.Ordinal));
        return response;
    }
}
