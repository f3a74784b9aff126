using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>
/// Goal: with tokens on, every node takes every request of programs that lose their token at a redirect, as curl does.
/// Method: a follower of a cluster with certificates is asked for everything that its OpenAPI document says only the leader does.
/// </summary>
public sealed class ForwardingTests(SecureClusterFixture fixture) : IClassFixture<SecureClusterFixture>
{
    private const string Batches = "application/vnd.wiber.batches";

    /// <summary>What a node that answered itself would take, so that it would name the leader.</summary>
    private static readonly Dictionary<string, string> Bodies = new()
    {
        ["POST /v1/topics/{topic}/messages"] = """{"payload":"x"}""",
        ["POST /v1/batches"] = "",
        ["POST /v1/topics"] = """{"topic":"made"}""",
        ["PATCH /v1/topics/{topic}"] = """{"retentionMs":60000}""",
        ["PUT /v1/groups/{group}/members/{member}"] = """{"topics":["t0"]}""",
        ["POST /v1/groups/{group}/members/{member}/heartbeat"] = """{"joinedAt":1,"generation":0}""",
        ["POST /v1/groups/{group}/commits"] = """{"offsets":[{"topic":"t0","partition":0,"offset":0}]}""",
        ["POST /v1/groups/{group}/reset"] = """{"topic":"t0","to":"earliest"}""",
        ["POST /send"] = """{"payload":"x"}""",
        ["POST /replicate"] = """{"msg":{"msg_id":"r","sender":"a","payload":"x"}}""",
    };

    private readonly TestCluster _cluster = fixture.Cluster;

    [Fact]
    public async Task A_follower_takes_all_that_only_the_leader_can_do()
    {
        string leader = await _cluster.WaitForLeaderAsync();
        using HttpClient client = ClientOf(Follower(leader));
        using var document = JsonDocument.Parse(await client.GetStringAsync("/openapi.json"));
        string[] operations =
        [
            .. from path in document.RootElement.GetProperty("paths").EnumerateObject()
               from operation in path.Value.EnumerateObject()
               where operation.Value.ValueKind == JsonValueKind.Object
                   && operation.Value.TryGetProperty("responses", out JsonElement responses)
                   && responses.TryGetProperty("307", out _)
               select $"{operation.Name.ToUpperInvariant()} {path.Name}",
            "POST /send",
            "POST /replicate",
        ];
        Assert.True(operations.Length > 15, string.Join(", ", operations));
        foreach (string operation in operations)
        {
            string body = operation switch
            {
                // Nobody is there, and the leader stays.
                "POST /v1/nodes" => $$"""{"id":"n9","host":"127.0.0.1","port":{{FreePorts.Pick(1)[0]}},"peerPort":{{FreePorts.Pick(1)[0]}}}""",
                "POST /v1/leader" => $$"""{"node":"{{leader}}"}""",
                _ => Bodies.GetValueOrDefault(operation, ""),
            };
            using HttpResponseMessage answer = await SendAsync(client, operation, body);
            int status = (int)answer.StatusCode;
            Assert.False(
                status is 307 or 401 or 415 or >= 500, $"{operation}: {status} {await answer.Content.ReadAsStringAsync()}");
        }
    }

    [Fact]
    public async Task A_message_is_stored_once_whichever_nodes_get_it()
    {
        foreach (string node in _cluster.NodeIds)
        {
            using HttpClient client = ClientOf(node);
            for (int i = 0; i < 2; i++)
            {
                using HttpResponseMessage answer = await client.PostAsync(
                    "/v1/topics/everywhere/messages", Json($$"""{"payload":"{{new string('x', 900_000)}}","id":"of-{{node}}"}"""));
                Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
            }
        }

        await _cluster.WaitForCatchUpAsync();
        Assert.Equal(
            _cluster.NodeIds.Select(node => $"of-{node}").Order(),
            (await _cluster.ReadAllAsync("n1", "everywhere")).Select(message => message.Id!).Order());
    }

    [Fact]
    public async Task A_refusal_of_the_leader_is_the_answer()
    {
        using HttpClient client = ClientOf(Follower(await _cluster.WaitForLeaderAsync()));
        (string Body, HttpStatusCode Status, string Code)[] cases =
        [
            ("""{"pay":1}""", HttpStatusCode.BadRequest, "invalid_message"),
            (new string(' ', 9_000_000), HttpStatusCode.RequestEntityTooLarge, "too_large"),
        ];
        foreach ((string body, HttpStatusCode status, string code) in cases)
        {
            using HttpResponseMessage answer = await client.PostAsync("/v1/topics/refused/messages", Json(body));
            Assert.Equal(status, answer.StatusCode);
            Assert.Contains(code, await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_weak_token_is_refused_before_anything_is_passed_on()
    {
        using HttpClient client = ClientOf(Follower(await _cluster.WaitForLeaderAsync()), ApiRole.Read);
        using HttpResponseMessage answer = await client.PostAsync("/v1/topics/weak/messages", Json("""{"payload":"x"}"""));
        Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
    }

    [Fact]
    public async Task The_clients_own_library_goes_to_the_leader_itself()
    {
        string leader = await _cluster.WaitForLeaderAsync();
        var reports = new List<string>();
        using var client = new WiberClient([_cluster.Address(Follower(leader)).ClientUri], new WiberClientOptions
        {
            Token = _cluster.AdminToken,
            CertificateAuthority = fixture.Authority,
            Report = reports.Add,
        });
        await client.PublishAsync("own", OutgoingMessage.Text("x"));
        Assert.Contains(reports, report => report.StartsWith("redirected to the leader", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_leader_that_leaves_is_removed_through_a_follower()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(security: TestSecurity.OfSecrets());
        string leader = await cluster.WaitForLeaderAsync();
        using var client = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });
        client.BaseAddress = cluster.Address(cluster.NodeIds.First(node => node != leader)).ClientUri;
        client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", cluster.AdminToken);
        string text = "";
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                // A leader that cannot hand over in time says so, and one that is new that it has not heard of all yet.
                using HttpResponseMessage answer = await client.DeleteAsync($"/v1/nodes/{leader}");
                text = await answer.Content.ReadAsStringAsync();
                return answer.StatusCode is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.Conflict);
            },
            "the leader to be removed");
        using var members = JsonDocument.Parse(text);
        Assert.DoesNotContain(
            members.RootElement.GetProperty("nodes").EnumerateArray(), member => member.GetProperty("id").GetString() == leader);
    }

    private string Follower(string leader) => _cluster.NodeIds.First(node => node != leader);

    private HttpClient ClientOf(string node, ApiRole role = ApiRole.Admin)
    {
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            SslOptions = TrustedAuthority.Load(fixture.Authority).CreateClientOptions(),
        };
        var client = new HttpClient(handler) { BaseAddress = _cluster.Address(node).ClientUri };
        client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", fixture.Security.Tokens[role]);
        client.DefaultRequestHeaders.UserAgent.ParseAdd("curl/8.14.1");
        return client;
    }

    private static async Task<HttpResponseMessage> SendAsync(HttpClient client, string operation, string body)
    {
        string[] parts = operation.Split(' ');
        string path = parts[1].Replace("{topic}", "t0", StringComparison.Ordinal).Replace("{group}", "g0", StringComparison.Ordinal)
            .Replace("{member}", "m0", StringComparison.Ordinal).Replace("{offset}", "0", StringComparison.Ordinal)
            .Replace("{id}", "n8", StringComparison.Ordinal);
        bool isRead = parts[0] == "GET";
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), isRead ? $"{path}?consistency=leader" : path);
        if (!isRead && parts[0] != "DELETE")
        {
            request.Content = Json(body);
            request.Content.Headers.ContentType!.MediaType =
                path is "/v1/batches" or "/v1/transactions/n8/commit" ? Batches : "application/json";
        }

        return await client.SendAsync(request);
    }

    private static StringContent Json(string body) => new(body, Encoding.UTF8, "application/json");
}
