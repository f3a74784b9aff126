using System.Net;
using System.Text;
using Wiber.Client.Backups;
using Wiber.Client.Security;
using Wiber.NodeTests.Api.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Host;

/// <summary>Goal: a restore revives only confirmed tokens, and does not lock the operator out.</summary>
public sealed class RestoredTokensTests : IAsyncLifetime
{
    private readonly GuardedNode _node = new();

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_replacement_revives_only_the_tokens_that_the_operator_confirms_and_a_copy_none_of_the_backup()
    {
        string backup = Path.Combine(Path.GetDirectoryName(_node.Cluster.FilePath)!, "tokens.wiberbackup");
        string[] tokens = [await CreateAsync("app"), await CreateAsync("leaked"), _node.TokenOf(ApiRole.Admin), _node.TokenOf(ApiRole.Read)];
        await File.WriteAllBytesAsync(backup, await _node.Http.GetByteArrayAsync("/v1/backup"));
        var replacement = new RestoreOptions { As = RestoreMode.Replacement };

        Assert.Matches("--as replacement", await _node.RejectRestoreAsync(backup, new() { KeepTokens = ["*"] }));
        Assert.Matches("--keep-tokens admin,app,leaked,monitor,read,shop,write ", await _node.RejectRestoreAsync(backup, replacement));
        Assert.Matches("no valid token \"ap\"", await _node.RejectRestoreAsync(backup, replacement with { KeepTokens = ["ap"] }));

        await _node.RestartAsync(keepsData: false, backup, replacement with { KeepTokens = ["app", "ad*"] });
        bool[] accepted = await Task.WhenAll(tokens.Select(IsAcceptedAsync));
        Assert.Equal([true, false, true, false], accepted);
        Assert.EndsWith("revoked these tokens: leaked, monitor, read, shop, write", _node.RestoreWarnings[0], StringComparison.Ordinal);

        await _node.RestartAsync(keepsData: false, backup, new() { As = RestoreMode.Copy });
        accepted = await Task.WhenAll(tokens.Select(IsAcceptedAsync));
        Assert.Equal([false, false, true, true], accepted);
    }

    [Fact]
    public async Task A_restore_names_revived_tokens_and_replaces_only_a_login_that_it_loses()
    {
        string path = ClientLogin.PathOf(_node.Cluster);
        string folder = Path.GetDirectoryName(path)!;
        string backup = Path.Combine(folder, "tokens.wiberbackup");
        await CreateAsync("leaked");
        await CreateAsync("ended");
        (await _node.Http.DeleteAsync("/v1/tokens/ended")).EnsureSuccessStatusCode().Dispose();
        await File.WriteAllBytesAsync(backup, await _node.Http.GetByteArrayAsync("/v1/backup"));
        string later = await CreateAsync("later");
        DurableFile.Create(path, Encoding.ASCII.GetBytes(later), isSecret: true);

        await _node.RestartAsync(keepsData: false, backup);

        Assert.Contains("admin (admin), leaked (admin), monitor", _node.RestoreWarnings[0], StringComparison.Ordinal);
        Assert.Contains(path, _node.RestoreWarnings[1], StringComparison.Ordinal);
        Assert.Equal(later, ApiToken.ReadFile(Assert.Single(Directory.GetFiles(folder, "login.token.before-*"))));
        string login = ApiToken.ReadFile(path);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(new TokenTable(_node.Broker.Tokens.Merge([])).Find(login) is { Role: ApiRole.Admin }),
            "the login to be replicated");

        await _node.RestartAsync(keepsData: false, backup);

        Assert.Equal(login, ApiToken.ReadFile(path));
    }

    private async Task<bool> IsAcceptedAsync(string token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/topics");
        request.Headers.Authorization = new("Bearer", token);
        using HttpResponseMessage response = await _node.Http.SendAsync(request);
        return response.StatusCode != HttpStatusCode.Unauthorized;
    }

    private async Task<string> CreateAsync(string name)
    {
        string token = ApiToken.Create();
        using HttpResponseMessage response = await _node.Http.PostAsJsonAsync("/v1/tokens", new { name, role = "admin", token });
        response.EnsureSuccessStatusCode();
        return token;
    }
}
