using System.Net.Http.Json;
using System.Text;
using Wiber.Client.Files;
using Wiber.Client.Security;
using Wiber.Testing;
using Wiber.UnitTests.Api.Security;

namespace Wiber.UnitTests.Host;

/// <summary>Goal: a restore names the tokens that it revives, and does not lock the operator out.</summary>
public sealed class RestoredTokensTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    [Fact]
    public async Task A_restore_names_revived_tokens_and_replaces_only_a_login_that_it_loses()
    {
        string path = ClientLogin.PathOf(node.Cluster);
        string folder = Path.GetDirectoryName(path)!;
        string backup = Path.Combine(folder, "tokens.wiberbackup");
        await CreateAsync("leaked");
        await CreateAsync("ended");
        (await node.Http.DeleteAsync("/v1/tokens/ended")).EnsureSuccessStatusCode().Dispose();
        await File.WriteAllBytesAsync(backup, await node.Http.GetByteArrayAsync("/v1/backup"));
        string later = await CreateAsync("later");
        DurableFile.Create(path, Encoding.ASCII.GetBytes(later), isSecret: true);

        await node.RestartAsync(keepsData: false, backup);

        Assert.Contains("admin (admin), leaked (admin), monitor", node.RestoreWarnings[0], StringComparison.Ordinal);
        Assert.Contains(path, node.RestoreWarnings[1], StringComparison.Ordinal);
        Assert.Equal(later, ApiToken.ReadFile(Assert.Single(Directory.GetFiles(folder, "login.token.before-*"))));
        string login = ApiToken.ReadFile(path);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(new TokenTable(node.Broker.Tokens.Merge([])).Find(login) is { Role: ApiRole.Admin }),
            "the login to be replicated");

        await node.RestartAsync(keepsData: false, backup);

        Assert.Equal(login, ApiToken.ReadFile(path));
    }

    private async Task<string> CreateAsync(string name)
    {
        string token = ApiToken.Create();
        using HttpResponseMessage response = await node.Http.PostAsJsonAsync("/v1/tokens", new { name, role = "admin", token });
        response.EnsureSuccessStatusCode();
        return token;
    }
}
