using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Platform.Security.Accounts;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Security;

/// <summary>Goal: a proof admits only the connection on which a reader of the secret made it, and reveals nothing to another listener.</summary>
public sealed class OwnerProofTests : IDisposable
{
    private static readonly IPEndPoint Client = IPEndPoint.Parse("127.0.0.1:50000");
    private static readonly IPEndPoint Server = IPEndPoint.Parse("127.0.0.1:9101");

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber owner ü%").FullName;

    private string SecretPath => Path.Combine(_folder, OwnerProof.FileName);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_challenge_is_met_only_with_its_secret_its_nonce_and_both_ends_of_its_connection()
    {
        string[] addresses = ["127.0.0.1", "127.0.0.2", "::1"];
        var random = new Random(1);
        string earlierNonce = Ask(new OwnerChallenge(_folder, Client, Server));
        string secret = OwnerProof.ReadSecret(_folder)!;
        int met = 0;
        for (int round = 0; round < 1000; round++)
        {
            (IPEndPoint client, IPEndPoint server) = (Pick(), Pick());
            var challenge = new OwnerChallenge(_folder, MaybeMap(client), MaybeMap(server));
            string nonce = Ask(challenge);
            var right = (secret, nonce, client, server);
            var sent = (Secret: Vary(secret, OwnerProof.CreateSecret()), Nonce: Vary(nonce, earlierNonce), From: Vary(client, Pick()), To: Vary(server, Pick()));

            challenge.Respond(OwnerProof.Compute(sent.Secret, sent.Nonce, MaybeMap(sent.From), MaybeMap(sent.To)));

            Assert.Equal(right.Equals(sent), challenge.IsMet);
            met += challenge.IsMet ? 1 : 0;
            Assert.NotEqual(earlierNonce, nonce);
            earlierNonce = nonce;
        }

        Assert.InRange(met, 200, 800);

        IPEndPoint Pick() => new(IPAddress.Parse(addresses[random.Next(addresses.Length)]), 9101 + random.Next(2));
        IPEndPoint MaybeMap(IPEndPoint end) => Vary(end, new IPEndPoint(end.Address.MapToIPv6(), end.Port));
        T Vary<T>(T usual, T other) => random.Next(5) == 0 ? other : usual;
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData(OwnerProof.Required)]
    public void Other_requests_neither_meet_a_challenge_nor_create_a_secret(string? request)
    {
        var challenge = new OwnerChallenge(_folder, Client, Server);

        Assert.Equal(OwnerProof.Required, challenge.Respond(request));
        Assert.False(File.Exists(SecretPath));
        Ask(challenge);
        challenge.Respond(request);
        Assert.False(challenge.IsMet);
    }

    [Fact]
    public void A_secret_of_an_earlier_process_or_a_deleted_one_is_replaced()
    {
        File.WriteAllText(SecretPath, OwnerProof.CreateSecret());
        string earlier = File.ReadAllText(SecretPath);

        string first = AskForSecret();
        Assert.NotEqual(earlier, first);
        Assert.Equal(first, AskForSecret());

        File.Delete(SecretPath);
        Assert.NotEqual(first, AskForSecret());
    }

    [UnixTheory("Windows has no file modes")]
    [InlineData(UnixFileMode.GroupRead)]
    [InlineData(UnixFileMode.OtherRead)]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public void A_secret_that_others_could_read_is_replaced(UnixFileMode added)
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        string exposed = AskForSecret();
        File.SetUnixFileMode(SecretPath, OwnerOnly | added);

        Assert.NotEqual(exposed, AskForSecret());
        Assert.Equal(OwnerOnly, File.GetUnixFileMode(SecretPath));
    }

    [Fact]
    public void A_folder_that_cannot_keep_a_secret_offers_no_challenge() => Assert.Equal(
        OwnerProof.Required, new OwnerChallenge(Path.Combine(_folder, "missing"), Client, Server).Respond(OwnerProof.ChallengeRequest));

    [UnixFact("symbolic links need a privilege on Windows")]
    public void A_listener_cannot_select_another_file_as_the_key()
    {
        string secret = AskForSecret();
        string other = Directory.CreateDirectory(Path.Combine(_folder, "other")).FullName;
        string otherPath = Path.Combine(other, OwnerProof.FileName);

        Assert.Null(OwnerProof.ReadSecret(""));
        Assert.Null(OwnerProof.ReadSecret("/\0"));
        Assert.Null(OwnerProof.ReadSecret(other));
        Assert.Null(OwnerProof.ReadSecret(Path.GetRelativePath(Environment.CurrentDirectory, _folder)));
        File.WriteAllText(otherPath, new string('x', secret.Length));
        Assert.Null(OwnerProof.ReadSecret(other));

        // The length of a link is that of its target's path.
        File.Delete(otherPath);
        File.CreateSymbolicLink(otherPath, "..".PadRight(secret.Length - OwnerProof.FileName.Length, '/') + OwnerProof.FileName);
        Assert.Equal(secret, File.ReadAllText(otherPath));
        Assert.Null(OwnerProof.ReadSecret(other));
    }

    [Fact]
    public async Task A_listener_that_relays_a_challenge_gets_neither_the_secret_nor_a_proof_that_the_node_accepts()
    {
        var relayed = new OwnerChallenge(_folder, Client, Server);
        var received = new ConcurrentQueue<string>();
        await using FakeApiNode listener = await FakeApiNode.StartAsync((context, _) => RejectAsync(context));
        listener.Health = context =>
        {
            string step = context.Request.Headers[OwnerProof.Header].ToString();
            received.Enqueue(step);
            context.Response.Headers[OwnerProof.Header] = relayed.Respond(step);
            return Task.CompletedTask;
        };
        using var client = new WiberClient([listener.Uri], LongTimeouts.Client with { Discovery = false });

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.DeleteTopicAsync("t"));

        Assert.Equal(WiberErrorCodes.Unauthorized, error.Code);
        Assert.Contains(received, step => step.Length == 64);
        Assert.DoesNotContain(received, step => step.Length > 64 || (step.Length > 0 && File.ReadAllText(SecretPath).Contains(step, StringComparison.Ordinal)));
        Assert.False(relayed.IsMet);
    }

    private static Task RejectAsync(HttpContext context)
    {
        context.Response.Headers[OwnerProof.Header] = OwnerProof.Required;
        return FakeApiNode.ProblemAsync(context, StatusCodes.Status401Unauthorized, WiberErrorCodes.Unauthorized);
    }

    /// <summary>Returns the nonce.</summary>
    private string Ask(OwnerChallenge challenge)
    {
        string[] parts = challenge.Respond(OwnerProof.ChallengeRequest).Split(' ');
        Assert.Equal(_folder, Uri.UnescapeDataString(parts[^1]));
        return parts[0];
    }

    private string AskForSecret()
    {
        Ask(new OwnerChallenge(_folder, Client, Server));
        return Assert.IsType<string>(OwnerProof.ReadSecret(_folder));
    }
}
