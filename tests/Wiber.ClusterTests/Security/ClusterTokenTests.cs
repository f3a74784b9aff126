using System.Net;
using System.Net.Http.Headers;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Gateway.Hosting;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>
/// Goal: a change of the tokens reaches every node, or names the nodes that it has not reached. Method: three nodes with their
/// own token files, managed from a folder without one; one node misses a revocation and then starts without a majority.
/// </summary>
public sealed class ClusterTokenTests
{
    [Fact]
    public async Task A_revoked_token_works_on_no_node_even_if_the_node_missed_the_revocation()
    {
        var security = TestSecurity.OfNetwork();
        await using TestCluster cluster = await TestCluster.StartAsync(security: security);
        using HttpClient http = cluster.CreateHttpClient();
        async Task<HttpStatusCode> AskAsync(Uri server, string token, string path = "/v1/topics?consistency=local")
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(server, path));
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
            using HttpResponseMessage response = await http.SendAsync(request);
            return response.StatusCode;
        }

        Task WaitForRejectionAsync(Uri server, string token, Action<HttpStatusCode> check) => TestCluster.WaitUntilAsync(
            async () =>
            {
                try
                {
                    HttpStatusCode status = await AskAsync(server, token);
                    check(status);
                    return status == HttpStatusCode.Unauthorized;
                }
                catch (HttpRequestException)
                {
                    // A server that learns of a revocation aborts the token's requests in flight.
                    return false;
                }
            },
            $"{server} to reject the revoked token");

        await cluster.WaitForAllToFollowAsync();
        string leader = await cluster.WaitForLeaderAsync();
        string[] followers = [.. cluster.NodeIds.Where(id => id != leader)];
        (string absent, Uri absentUri) = (followers[0], cluster.Address(followers[0]).ClientUri);
        string writer = security.Tokens[ApiRole.Write];
        using WiberClient follower = cluster.ClientOf(followers[1]);
        await using GatewayHost gateway = await GatewayHost.StartAsync(new GatewayOptions
        {
            Cluster = cluster.Config,
            Port = FreePorts.Pick(1)[0],
            Client = new WiberClientOptions { Token = security.AdminToken },
        });

        TokenChange created = await follower.CreateTokenAsync(new NewToken { Name = "ops", Role = "admin" });
        Assert.Empty(created.Unconfirmed);
        foreach (Uri server in cluster.Config.Nodes.Select(node => node.ClientUri).Append(gateway.Address))
        {
            Assert.Equal(HttpStatusCode.OK, await AskAsync(server, created.Token!));
        }

        TokenChange scraper = await follower.CreateTokenAsync(new NewToken { Name = "scraper", Role = "monitor" });
        await TestCluster.WaitUntilAsync(async () => await AskAsync(absentUri, scraper.Token!, "/metrics") == HttpStatusCode.OK, "the new token");
        await cluster.Node(absent).KillAsync();
        ProgramRun revoke = await ProgramRun.OfAsync(
            ProgramRun.Locate("Wiber.Tui", "wiber"),
            ["token", "revoke", "write", .. cluster.CliOptions],
            null,
            TimeSpan.FromMinutes(1));
        Assert.Equal(
            (3, true), (revoke.ExitCode, revoke.Errors.Contains($"{absent} has not confirmed", StringComparison.Ordinal)));
        Assert.Equal([absent], (await follower.RevokeTokenAsync("ops")).Unconfirmed.Select(node => node.Node));
        await cluster.WaitForLogAsync(followers[1], "revoked token ops by admin");
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(cluster.Address(leader).ClientUri, writer));
        await WaitForRejectionAsync(gateway.Address, created.Token!, _ => { });

        ProgramRun rotate = await ProgramRun.OfAsync(
            ProgramRun.Locate("Wiber.Tui", "wiber"), ["token", "rotate", "read", .. cluster.CliOptions], null, TimeSpan.FromMinutes(1));
        Assert.Equal(3, rotate.ExitCode);
        Assert.Equal(HttpStatusCode.OK, await AskAsync(gateway.Address, rotate.Output.Trim()));

        // Alone, the node cannot know. Only the admin token of its file works, for recovery.
        await cluster.KillAllAsync();
        await cluster.Node(absent).StartAsync();

        // A node that was killed before its first state write cannot list topics with any token.
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await AskAsync(absentUri, writer, "/v1/time"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await AskAsync(absentUri, created.Token!, "/v1/time"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(absentUri, security.AdminToken!, "/v1/time"));

        await TestCluster.WaitUntilAsync(async () => await AskAsync(absentUri, scraper.Token!, "/metrics") == HttpStatusCode.OK, "the metrics");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await AskAsync(absentUri, ApiToken.Create(), "/metrics"));

        await cluster.Node(leader).StartAsync();
        await WaitForRejectionAsync(absentUri, writer, status => Assert.NotEqual(HttpStatusCode.OK, status));

        // A peer can report the revocation before a leader has confirmed the other tokens.
        await TestCluster.WaitUntilAsync(
            async () => await AskAsync(absentUri, security.Tokens[ApiRole.Read]) == HttpStatusCode.OK, "the node to load tokens");
        await cluster.WaitForLogAsync(absent, "(http): token \"write\" was revoked");
        Assert.Equal(HttpStatusCode.OK, await AskAsync(absentUri, rotate.Output.Trim()));
        Assert.All(cluster.NodeIds, id => Assert.Empty(cluster.LogLines(id, created.Token!)));
    }
}
