using Wiber.Admin.Security;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.NodeTests.Api.Security;
using Wiber.Platform.Security;

namespace Wiber.NodeTests.Client.Security;

/// <summary>
/// Goal: as in release 0.2.0, a node's token file can be edited whatever token the caller has, and a saved token is usable.
/// Method: a node whose token file the caller can edit.
/// </summary>
public sealed class RejectedTokenTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    private static readonly NewToken Wanted = new() { Name = "new", Role = "admin" };

    [Theory]
    [InlineData(WiberErrorCodes.Forbidden)]
    [InlineData(WiberErrorCodes.Unauthorized)]
    public async Task A_rejected_token_needs_access_to_the_token_file(string code)
    {
        using WiberClient client = Connect(code == WiberErrorCodes.Forbidden ? node.TokenOf(ApiRole.Write) : ApiToken.Create());
        var tokens = new TokenManager(client, config: null);
        string file = node.Cluster.Security.Tokens!;
        string before = await File.ReadAllTextAsync(file);
        string saved = $"{file}.{code}";

        Func<Task>[] calls =
        [
            () => tokens.CreateAsync(Wanted), () => tokens.CreateAndSaveAsync(Wanted, saved), () => tokens.ListAsync(),
            () => tokens.RevokeAsync("read"),
        ];
        foreach (Func<Task> call in calls)
        {
            Assert.Equal(code, (await Assert.ThrowsAsync<WiberApiException>(call)).Code);
        }

        Assert.Equal(before, await File.ReadAllTextAsync(file));
        Assert.False(File.Exists(saved));

        TokenChange created = await new TokenManager(client, node.Cluster).CreateAsync(Wanted with { Name = code });
        Assert.Equal(TokenDescription.InFile, created.Source);
    }

    [Fact]
    public async Task A_token_for_recovery_is_saved_in_a_private_file_that_is_never_overwritten()
    {
        using WiberClient client = Connect(ApiToken.Create());
        var tokens = new TokenManager(client, node.Cluster);
        string file = node.Cluster.Security.Tokens!;
        string saved = $"{file}.rescue";

        TokenChange change = await tokens.CreateAndSaveAsync(Wanted with { Name = "rescue" }, saved, inFile: true);
        await Assert.ThrowsAsync<SecurityFileException>(() => tokens.CreateAndSaveAsync(Wanted, saved, inFile: true));

        Assert.Equal(change.Token, ApiToken.ReadFile(saved));
        Assert.Equal(["rescue"], TokenFile.Read(file).Select(token => token.Name).Where(name => name is "rescue" or "new"));
    }

    private WiberClient Connect(string token) => new(
        [node.Http.BaseAddress!], new WiberClientOptions { Token = token, StatusTimeout = TimeSpan.FromSeconds(60) });
}
