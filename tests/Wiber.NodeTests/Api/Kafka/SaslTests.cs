using System.Net;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Tokens;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>
/// Goal: Kafka clients log in with SCRAM and with SaslHandshake v0. Method: a client that follows RFC 5802 and shares no code
/// with the node.
/// </summary>
public sealed class SaslTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    private const string Sha256 = "SCRAM-SHA-256";
    private const string Sha512 = "SCRAM-SHA-512";

    [Theory]
    [InlineData(Sha256, 0, "")]
    [InlineData(Sha512, 1, "")]
    [InlineData(Sha256, 1, "abc")]
    public async Task A_token_is_the_SCRAM_password_of_its_name(string mechanism, short version, string noncePrefix) =>
        Assert.True(await LogInAsync(mechanism, "write", node.TokenOf(ApiRole.Write), version, noncePrefix));

    [Theory]
    [InlineData("admin", 0, "")]
    [InlineData("admin", 1, "")]
    [InlineData("nobody", 1, "")]
    [InlineData("write", 1, "x")]
    public async Task Another_name_or_nonce_fails_in_the_second_round(string user, short version, string noncePrefix) =>
        Assert.False(await LogInAsync(Sha256, user, node.TokenOf(ApiRole.Write), version, noncePrefix));

    [Fact]
    public async Task Both_secrets_of_a_rotated_token_log_in_until_a_password_replaces_them()
    {
        string[] secrets = [await node.AddTokenAsync("turned", ApiRole.Write, TokenRights.Of(ApiRole.Write)), ApiToken.Create()];
        (await node.Http.PostAsJsonAsync("/v1/tokens/turned/rotate", new { token = secrets[1] })).EnsureSuccessStatusCode().Dispose();
        Task<bool[]> TryAllAsync() => Task.WhenAll(
            from secret in secrets from mechanism in new[] { Sha256, Sha512 } select LogInAsync(mechanism, "turned", secret));

        Assert.DoesNotContain(false, await TryAllAsync());
        Assert.Single(await node.Get<TokenChanges>().ReadAsync(default), each => each.Name == "turned");
        await SetPasswordAsync("turned", Sha256, "password");
        Assert.DoesNotContain(true, await TryAllAsync());
    }

    [Fact]
    public async Task Only_librdkafka_gets_a_denied_listing_as_the_error_of_a_user()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Read));
        async Task<(int, int)> ListAsync(string software)
        {
            var versions = new ApiVersionsRequest { ClientSoftwareName = software, ClientSoftwareVersion = "1" };
            await wire.CallAsync<ApiVersionsResponse>(ApiVersionsRequest.ApiKey, 3, versions.Write);
            DescribeUserScramCredentialsResponse response = await wire.CallAsync<DescribeUserScramCredentialsResponse>(
                DescribeUserScramCredentialsRequest.ApiKey, 0, new DescribeUserScramCredentialsRequest().Write);
            return (response.ErrorCode, response.Results.Sum(result => (int)result.ErrorCode));
        }

        Assert.Equal((31, 0), await ListAsync("apache-kafka-java"));
        Assert.Equal((0, 31), await ListAsync("confluent-kafka-dotnet"));
    }

    [Fact]
    public async Task PLAIN_works_after_handshake_version_0()
    {
        using KafkaWire wire = await ShakeHandsAsync("PLAIN", 0);

        Assert.Equal("", await ExchangeAsync(wire, 0, $"\0any\0{node.TokenOf(ApiRole.Read)}"));
        Assert.NotEmpty((await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 1, new MetadataRequest().Write)).Brokers);
    }

    [Fact]
    public async Task An_admin_creates_describes_and_deletes_a_user()
    {
        using KafkaWire admin = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));
        byte[] salt = [1, 2, 3];
        AlterUserScramCredentialsRequest.ScramCredentialUpsertion Upsert(
            string name, sbyte mechanism = 2, int iterations = 8192) => new()
        {
            Name = name, Mechanism = mechanism, Iterations = iterations, Salt = salt,
            SaltedPassword = Rfc2898DeriveBytes.Pbkdf2("pässword", salt, iterations, HashAlgorithmName.SHA512, 64),
        };
        async Task<int[]> AlterAsync(AlterUserScramCredentialsRequest request) =>
        [
            .. (await admin.CallAsync<AlterUserScramCredentialsResponse>(
                AlterUserScramCredentialsRequest.ApiKey, 0, request.Write))
                .Results.Select(result => (int)result.ErrorCode),
        ];

        int[] errors = await AlterAsync(new()
        {
            Upsertions =
                [Upsert("ana@a.io"), Upsert("twice"), Upsert("twice"), Upsert("weak", iterations: 1), Upsert(""), Upsert("m", 9)],
        });
        var describe = new DescribeUserScramCredentialsRequest { Users = [new() { Name = "ana@a.io" }, new() { Name = "weak" }] };
        DescribeUserScramCredentialsResponse users =
            await admin.CallAsync<DescribeUserScramCredentialsResponse>(
                DescribeUserScramCredentialsRequest.ApiKey, 0, describe.Write);

        Assert.Equal([0, 92, 93, 93, 33], errors);
        Assert.Equal([(2, 8192)], users.Results[0].CredentialInfos.Select(info => ((int)info.Mechanism, info.Iterations)));
        Assert.Equal(91, users.Results[1].ErrorCode);
        Assert.True(await LogInAsync(Sha512, "ana@a.io", "pässword"));
        Assert.False(await LogInAsync(Sha256, "ana@a.io", "pässword"));
        Assert.Empty(node.Broker.Tokens.Find("ana@a.io")!.Entry.Rights.Rules);

        var delete = new AlterUserScramCredentialsRequest { Deletions = [new() { Name = "ana@a.io", Mechanism = 2 }] };
        Assert.Equal((0, 91), ((await AlterAsync(delete))[0], (await AlterAsync(delete))[0]));
        Assert.False(await LogInAsync(Sha512, "ana@a.io", "pässword"));
    }

    [Theory]
    [InlineData("in-file")]
    [InlineData("in-cluster")]
    public async Task A_password_change_ends_the_old_secret_in_every_protocol(string name)
    {
        TokenRights rights = TokenRights.Of(ApiRole.Write);
        string token = name == "in-file" ? await node.AddTokenAsync(name, ApiRole.Write, rights) : ApiToken.Create();
        if (name == "in-cluster")
        {
            using HttpResponseMessage created = await node.Http.PostAsJsonAsync("/v1/tokens", new { name, role = "write", token });
            created.EnsureSuccessStatusCode();
        }

        using KafkaWire open = await KafkaWire.ConnectAsync(node, token);

        await SetPasswordAsync(name, Sha256, "first");

        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/topics") { Headers = { Authorization = new("Bearer", token) } };
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
        Assert.Null(await open.ReceiveAsync());
        using KafkaWire plain = await ShakeHandsAsync("PLAIN", 1);
        Assert.Null(await ExchangeAsync(plain, 1, $"\0{name}\0{token}"));
        Assert.False(await LogInAsync(Sha512, name, token));
        Assert.Equal(rights, node.Broker.Tokens.Find(name)!.Entry.Rights);

        await SetPasswordAsync(name, Sha512, "first");
        Assert.True(await LogInAsync(Sha256, name, "first"));

        await SetPasswordAsync(name, Sha512, "second");
        Assert.False(await LogInAsync(Sha256, name, "first"));
        Assert.True(await LogInAsync(Sha512, name, "second"));
    }

    /// <summary>Returns the server's message, or null if the login failed.</summary>
    private static async Task<string?> ExchangeAsync(KafkaWire wire, short handshakeVersion, string message)
    {
        if (handshakeVersion == 0)
        {
            await wire.SendBareAsync(Encoding.UTF8.GetBytes(message));
            return await wire.ReceiveAsync() is { } frame ? Encoding.UTF8.GetString(frame) : null;
        }

        SaslAuthenticateResponse response = await wire.CallAsync<SaslAuthenticateResponse>(
            SaslAuthenticateRequest.ApiKey, 2, new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(message) }.Write);
        Assert.Contains((KafkaError)response.ErrorCode, (KafkaError[])[KafkaError.None, KafkaError.SaslAuthenticationFailed]);
        return response.ErrorCode == 0 ? Encoding.UTF8.GetString(response.AuthBytes.Span) : null;
    }

    private async Task SetPasswordAsync(string name, string mechanism, string password)
    {
        (int number, HashAlgorithmName hash) = mechanism == Sha256 ? (1, HashAlgorithmName.SHA256) : (2, HashAlgorithmName.SHA512);
        byte[] salt = new byte[16];
        byte[] salted = Rfc2898DeriveBytes.Pbkdf2(password, salt, 4096, hash, 32 * number);
        var request = new AlterUserScramCredentialsRequest
        {
            Upsertions = [new() { Name = name, Mechanism = (sbyte)number, Iterations = 4096, Salt = salt, SaltedPassword = salted }],
        };
        using KafkaWire admin = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));
        AlterUserScramCredentialsResponse response =
            await admin.CallAsync<AlterUserScramCredentialsResponse>(AlterUserScramCredentialsRequest.ApiKey, 0, request.Write);
        Assert.Equal(0, response.Results[0].ErrorCode);
    }

    private async Task<KafkaWire> ShakeHandsAsync(string mechanism, short version)
    {
        KafkaWire wire = await KafkaWire.ConnectAsync(node);
        var request = new SaslHandshakeRequest { Mechanism = mechanism };
        Assert.Equal(
            0, (await wire.CallAsync<SaslHandshakeResponse>(SaslHandshakeRequest.ApiKey, version, request.Write)).ErrorCode);
        return wire;
    }

    private async Task<bool> LogInAsync(
        string mechanism, string user, string password, short version = 1, string noncePrefix = "")
    {
        (HashAlgorithmName hash, int size) =
            mechanism == Sha256 ? (HashAlgorithmName.SHA256, 32) : (HashAlgorithmName.SHA512, 64);
        byte[] Hmac(byte[] key, string text) => CryptographicOperations.HmacData(hash, key, Encoding.UTF8.GetBytes(text));
        using KafkaWire wire = await ShakeHandsAsync(mechanism, version);
        string first = $"n={user},r=abc";
        string? challenge = await ExchangeAsync(wire, version, $"n,,{first}");
        Assert.NotNull(challenge);
        string[] values = [.. challenge.Split(',').Select(attribute => attribute[2..])];
        byte[] salted = Rfc2898DeriveBytes.Pbkdf2(
            password, Convert.FromBase64String(values[1]), int.Parse(values[2], provider: null), hash, size);
        string final = $"c=biws,r={noncePrefix}{values[0]}";
        string signed = $"{first},{challenge},{final}";
        byte[] key = Hmac(salted, "Client Key");
        byte[] proof = [.. key.Zip(Hmac(CryptographicOperations.HashData(hash, key), signed), (a, b) => (byte)(a ^ b))];

        string? outcome = await ExchangeAsync(wire, version, $"{final},p={Convert.ToBase64String(proof)}");
        if (outcome is not null)
        {
            Assert.Equal($"v={Convert.ToBase64String(Hmac(Hmac(salted, "Server Key"), signed))}", outcome);
            await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 1, new MetadataRequest().Write);
        }

        return outcome is not null;
    }
}
