using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Security;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Security;

/// <summary>Goal: a running client follows its token file and its CA file, and survives a file that is being replaced.</summary>
public sealed class RenewedFileTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-renewed-");

    private string Login => ClientLogin.PathOf(node.Cluster);

    private string Trusted => Path.Combine(_folder.FullName, "ca.pem");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_rejected_token_is_replaced_by_the_one_in_its_file()
    {
        string rejected = ApiToken.Create();
        WriteLogin(rejected);
        using var client = new WiberClient(node.Cluster, LongTimeouts.Client);
        using var withOption = new WiberClient(node.Cluster, new WiberClientOptions { Token = rejected });
        using WiberClient derived = client.WithToken(rejected);
        Assert.False((await AssertFailsAsync(client, WiberErrorCodes.Unauthorized)).IsTransient);
        File.Delete(Login);
        await AssertFailsAsync(client, WiberErrorCodes.Unauthorized);

        WriteLogin(node.TokenOf(ApiRole.Write));

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => client.PublishAsync("t", "x")));
        await AssertFailsAsync(withOption, WiberErrorCodes.Unauthorized);
        await AssertFailsAsync(derived, WiberErrorCodes.Unauthorized);
    }

    [Theory]
    [InlineData("reader")]
    [InlineData("group")]
    [InlineData("queue")]
    public async Task A_running_consumer_reports_an_ended_secret_and_waits_for_the_new_one(string topic)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var admin = new WiberClient(
            [node.Http.BaseAddress!], LongTimeouts.Client with { Token = node.TokenOf(ApiRole.Admin) });
        using var http = new HttpClient { BaseAddress = node.Http.BaseAddress };
        http.DefaultRequestHeaders.Authorization = new("Bearer", node.TokenOf(ApiRole.Write));
        string secret = ApiToken.Create();
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
            context.Request.Headers.Authorization == $"Bearer {secret}"
                ? FakeApiNode.ForwardAsync(context, body, http)
                : FakeApiNode.ProblemAsync(context, 401, WiberErrorCodes.Unauthorized));
        WriteLogin(secret);
        var reported = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = new WiberClient(
            [proxy.Uri],
            LongTimeouts.Client with { Token = secret, TokenPath = Login, Report = line => reported.TrySetResult(line) });

        if (topic == "queue")
        {
            await admin.EnsureQueueAsync(topic);
        }

        await admin.PublishAsync(topic, "before");
        await using GroupConsumer? consumer = topic == "reader" ? null : await GroupConsumer.JoinAsync(
            client, topic, new() { Topics = [topic], Queue = topic == "queue", SessionTimeout = LongTimeouts.Session });
        await using IAsyncEnumerator<Message> messages =
            (consumer?.ReceiveAsync() ?? client.ReceiveAsync(topic, FetchStart.Earliest)).GetAsyncEnumerator(deadline.Token);
        await messages.MoveNextAsync();

        secret = ApiToken.Create();
        ValueTask<bool> next = messages.MoveNextAsync();
        Assert.Contains("needs a new secret", await reported.Task.WaitAsync(deadline.Token), StringComparison.Ordinal);
        WriteLogin(secret);
        await admin.PublishAsync(topic, "after");

        Assert.Equal((true, "after"), (await next, messages.Current.GetText()));
    }

    [Fact]
    public async Task A_WebSocket_is_opened_with_the_new_token()
    {
        using var sender = new RequestSender(new WiberClientOptions(), new ConnectionOptions(), token: new ClientToken(ApiToken.Create(), Login));
        WriteLogin(node.TokenOf(ApiRole.Write));
        using var client = new WiberClient(node.Cluster, LongTimeouts.Client);
        await client.PublishAsync("t", "x");

        using WebSocket socket = await sender.ConnectAsync(node.Http.BaseAddress!, "/v1/topics/t/stream", CancellationToken.None);

        Assert.Equal(WebSocketState.Open, socket.State);
    }

    [Theory]
    [InlineData("own")]
    [InlineData("other")]
    public async Task Each_connection_is_validated_against_the_last_valid_CA_file(string initial)
    {
        using ServerCertificate certificate = CreateCertificate("127.0.0.1");
        await using FakeApiNode server = await FakeApiNode.StartAsync(StoreAndCloseAsync, certificate: certificate);
        Trust(initial);
        using var client = new WiberClient([server.Uri], new WiberClientOptions { CertificateAuthority = Trusted });

        Trust("own");
        await client.PublishAsync("t", "x");
        await File.WriteAllTextAsync(Trusted, "-----BEGIN CERT");
        await client.PublishAsync("t", "x");
        Trust("other");
        await AssertFailsAsync(client, WiberErrorCodes.Untrusted);
    }

    [Fact]
    public async Task The_host_name_is_still_verified_with_a_new_CA()
    {
        using ServerCertificate certificate = CreateCertificate("elsewhere.example");
        await using FakeApiNode server = await FakeApiNode.StartAsync(StoreAndCloseAsync, certificate: certificate);
        Trust("other");
        using var client = new WiberClient([server.Uri], new WiberClientOptions { CertificateAuthority = Trusted });

        Trust("own");

        Assert.EndsWith("NameMismatch", (await AssertFailsAsync(client, WiberErrorCodes.Untrusted)).Detail, StringComparison.Ordinal);
    }

    private static Task StoreAndCloseAsync(HttpContext context, string body)
    {
        context.Response.Headers.Connection = "close";
        return FakeApiNode.StoredAsync(context);
    }

    private static async Task<WiberApiException> AssertFailsAsync(WiberClient client, string code)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", "x"));
        Assert.Equal(code, error.Code);
        return error;
    }

    private void WriteLogin(string token)
    {
        File.Delete(Login);
        using var writer = new StreamWriter(DurableFile.CreateSecret(Login));
        writer.WriteLine(token);
    }

    private CertificateMaker OpenAuthority(string name) => CertificateMaker.Open(_folder.CreateSubdirectory(name).FullName, "c");

    private void Trust(string name)
    {
        using CertificateMaker maker = OpenAuthority(name);
        File.Copy(maker.AuthorityPath, Trusted, overwrite: true);
    }

    private ServerCertificate CreateCertificate(string host)
    {
        using CertificateMaker maker = OpenAuthority("own");
        (string certificateFile, string keyFile) = maker.MakeServer("fake", [host], 30)!.Value;
        return ServerCertificate.Load(certificateFile, keyFile);
    }
}
