using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.UnitTests.Client.Failover;

namespace Wiber.UnitTests.Client.Security;

/// <summary>Goal: the token file stays readable for released nodes. Method: a node that rejects every token.</summary>
[Sleeps]
public sealed class TokenManagerTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-tokens-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_token_with_patterns_is_withdrawn_if_a_running_node_does_not_load_it()
    {
        await using FakeApiNode released = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.ProblemAsync(context, 401, WiberErrorCodes.Unauthorized));
        string path = Path.Combine(_folder.FullName, "cluster.toml");
        await File.WriteAllTextAsync(path, $"""
            [cluster]
            name = "c"
            data = "data"
            [security]
            tokens = "api-tokens"
            [[node]]
            id = "n1"
            host = "127.0.0.1"
            port = {released.Uri.Port}
            peer_port = 1024
            """);
        ClusterConfig config = ClusterConfig.Load(path);
        Directory.CreateDirectory(config.Nodes[0].DataDirectory);
        TokenFile.Add(config.Security.Tokens!, "first", ApiRole.Admin);
        using var client = new WiberClient([released.Uri]);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => new TokenManager(client, config).CreateAsync(new NewToken { Name = "shop", Role = "write", Topics = ["s*"] }));

        Assert.Equal(WiberErrorCodes.NotUpgraded, error.Code);
        Assert.Equal(["first"], TokenFile.Read(config.Security.Tokens!).Select(token => token.Name));
    }
}
