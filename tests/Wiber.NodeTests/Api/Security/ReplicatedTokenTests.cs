using System.Net;
using System.Net.Sockets;
using System.Text;
using Wiber.Admin;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Tokens;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Platform.Backups;
using Wiber.Platform.Security;
using Wiber.Protocol.Api;
using Wiber.Protocol.Files;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Security;

/// <summary>Goal: tokens and revocations are replicated state, without secrets. Method: one node in this process.</summary>
public sealed class ReplicatedTokenTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    private string TokenFilePath => node.Cluster.Security.Tokens!;

    [Fact]
    public async Task Tokens_and_revocations_survive_a_restart_and_a_restore_and_no_file_has_a_secret()
    {
        using WiberClient admin = Connect(node.TokenOf(ApiRole.Admin));
        string ofFile = await AddToFileAsync("old");
        string kept = await CreateAsync(new NewToken { Name = "kept", Role = "write", Topics = ["shop.*"] });
        string gone = await CreateAsync(new NewToken { Name = "gone", Role = "read" });
        await admin.RevokeTokenAsync("gone");
        await admin.RevokeTokenAsync("old");
        RotatedToken rotated = await admin.RotateTokenAsync("kept", new TokenRotation(), default);
        string backup = Path.Combine(Path.GetDirectoryName(TokenFilePath)!, "backup");
        await admin.BackupAsync(BackupFile.ForNew(backup, "openapi", DateTimeOffset.UtcNow));

        foreach (bool keepsData in (bool[])[true, false])
        {
            await node.RestartAsync(keepsData, keepsData ? null : backup);

            Assert.Contains("allow:write:topic:shop.*", (await DescribeAsync(kept)).Rules!);
            Assert.Equal("kept", (await DescribeAsync(rotated.Token)).Name);
            Assert.Contains("token \"gone\" was revoked", await RejectionOfAsync(gone), StringComparison.Ordinal);
            Assert.Contains("token \"old\" was revoked", await RejectionOfAsync(ofFile), StringComparison.Ordinal);
            foreach (string file in Directory.GetFiles(Path.GetDirectoryName(backup)!, "*", SearchOption.AllDirectories)
                .Where(
                    file => new FileInfo(file) is { Exists: true, Length: > 0 } && file.Contains("log", StringComparison.Ordinal))
                .Append(backup))
            {
                using var content = new MemoryStream();
                await using FileStream stream = SharedFile.OpenRead(file);
                await stream.CopyToAsync(content);
                Assert.Equal((file, -1), (file, content.GetBuffer().AsSpan().IndexOf(Encoding.ASCII.GetBytes(kept))));
            }
        }

        // The name is free again, in the file too.
        TokenFile.Remove(TokenFilePath, "old");
        Assert.Equal("file", (await DescribeAsync(await AddToFileAsync("old"))).Source);
    }

    [Fact]
    public async Task A_file_token_can_be_narrowed_in_the_file_after_its_password_was_changed()
    {
        string token = await AddToFileAsync("narrowed");
        await node.Get<TokenChanges>().UpdateAsync(Caller.Cluster, "narrowed", entry => entry! with { Scram = [] }, default);

        await File.WriteAllLinesAsync(
            TokenFilePath,
            (await File.ReadAllLinesAsync(TokenFilePath))
                .Select(line => line.StartsWith("narrowed ", StringComparison.Ordinal) ? $"{line} allow:write:topic:a" : line));

        await TestCluster.WaitUntilAsync(
            async () => (await DescribeAsync(token)).Rules is ["allow:write:topic:a"], "the file's rule to apply");
    }

    [Fact]
    public async Task An_expired_token_loses_its_connection_and_stays_in_the_list()
    {
        // The expiry is set after the login, so a slow machine cannot make the login fail.
        string token = await CreateAsync(new NewToken { Name = "brief", Role = "read" });
        using WiberClient admin = Connect(node.TokenOf(ApiRole.Admin));
        DateTimeOffset end = DateTimeOffset.UtcNow.AddSeconds(1);
        await node.Get<TokenChanges>().UpdateAsync(
            Caller.Cluster, "brief", entry => entry! with { ExpiresAt = end }, default);
        using var connection = new TcpClient("127.0.0.1", node.Get<NodeConfig>().LinePort!.Value);
        await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"AUTH {token}\n"));
        using var lines = new StreamReader(connection.GetStream());
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));

        if (await lines.ReadLineAsync(deadline.Token) == "OK auth")
        {
            Assert.Null(await lines.ReadLineAsync(deadline.Token));
        }

        Assert.Contains("token \"brief\" expired", await RejectionOfAsync(token), StringComparison.Ordinal);
        Assert.NotNull((await admin.GetTokensAsync()).Tokens.Single(each => each.Name == "brief").ExpiresAt);
    }

    [Fact]
    public async Task Retries_succeed_and_an_admin_can_revoke_its_own_token()
    {
        var wanted = new NewToken { Name = "self", Role = "admin", Token = ApiToken.Create() };
        using WiberClient self = Connect(await CreateAsync(wanted));
        using WiberClient admin = Connect(node.TokenOf(ApiRole.Admin));
        Assert.Equal(wanted.Token, await CreateAsync(wanted));

        Assert.Empty((await self.RevokeTokenAsync("self")).Unconfirmed);
        Assert.Empty((await admin.RevokeTokenAsync("self")).Unconfirmed);

        Assert.Equal("invalid_argument", (await Assert.ThrowsAsync<WiberApiException>(() => CreateAsync(wanted))).Code);
        Assert.Equal("unknown_token", (await Assert.ThrowsAsync<WiberApiException>(() => admin.RevokeTokenAsync("never"))).Code);
    }

    [Fact]
    public async Task Concurrent_changes_of_a_files_token_are_all_kept()
    {
        string token = await AddToFileAsync("shared");

        await Task.WhenAll(Enumerable.Range(0, 5).Select(i => node.Get<TokenChanges>().UpdateAsync(
            Caller.Cluster,
            "shared",
            entry => entry! with { Rights = new TokenRights([.. entry.Rights.Rules, AccessRule.Parse($"deny:read:topic:t{i}")]) },
            default)));

        Assert.Equal(5, (await DescribeAsync(token)).Rules!.Count(rule => rule.StartsWith("deny", StringComparison.Ordinal)));
        TokenFile.Remove(TokenFilePath, "shared");
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Get<Authenticator>().TryAuthenticate(token) is null), "its end");
    }

    [Theory]
    [InlineData("""{"name":"curl","role":"read","topics":["a*"],"expiresAt":"2999-01-01T00:00:00Z"}""", 201)]
    [InlineData("""{"name":"admin","role":"read"}""", 409)]
    [InlineData("""{"name":"a b","role":"read"}""", 400)]
    [InlineData("""{"name":"a","role":"root"}""", 400)]
    [InlineData("""{"name":"a","role":"read","topic":["t"]}""", 400)]
    [InlineData("""{"name":"a","role":"read","topics":[]}""", 400)]
    [InlineData("""{"name":"a","role":"read","topics":[null]}""", 400)]
    [InlineData("""{"name":"a","role":"read","topics":["a*b"]}""", 400)]
    [InlineData("""{"name":"a","role":"read","token":"guessable"}""", 400)]
    [InlineData("""{"name":"a","role":"read","expiresAt":"2001-01-01T00:00:00Z"}""", 400)]
    public async Task A_request_is_validated_and_its_response_is_as_documented(string body, int status)
    {
        using HttpResponseMessage response = await node.Http.PostAsync("/v1/tokens", new StringContent(body));
        using HttpResponseMessage list = await node.Http.GetAsync("/v1/tokens");

        Assert.Equal((HttpStatusCode)status, response.StatusCode);
        Assert.DoesNotContain("wiber_", await list.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        foreach ((string route, HttpResponseMessage each) in new[] { ("POST /v1/tokens", response), ("GET /v1/tokens", list) })
        {
            using var json = System.Text.Json.JsonDocument.Parse(await each.Content.ReadAsStringAsync());
            Assert.Empty(new SchemaCheck(node.Document).FindProblems(
                json.RootElement, node.Document.AnswerSchema(route, (int)each.StatusCode)));
        }
    }

    private WiberClient Connect(string token) => new([node.Http.BaseAddress!], new WiberClientOptions { Token = token });

    private async Task<string> CreateAsync(NewToken token)
    {
        using WiberClient admin = Connect(node.TokenOf(ApiRole.Admin));
        return (await admin.CreateTokenAsync(token)).Token!;
    }

    private async Task<string> AddToFileAsync(string name)
    {
        string token = TokenFile.Add(TokenFilePath, name, ApiRole.Write);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Get<Authenticator>().TryAuthenticate(token) is not null), "the reload");
        return token;
    }

    private async Task<TokenDescription> DescribeAsync(string token)
    {
        using WiberClient client = Connect(token);
        return await client.GetOwnTokenAsync();
    }

    private async Task<string> RejectionOfAsync(string token) =>
        (await Assert.ThrowsAsync<WiberApiException>(() => DescribeAsync(token))).Detail;
}
