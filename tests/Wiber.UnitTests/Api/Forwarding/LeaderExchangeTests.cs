using System.Text;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Processes;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Protocol.Transport;

namespace Wiber.UnitTests.Api.Forwarding;

/// <summary>
/// Goal: a request that is passed on to the leader is done once, or its client hears that this is not known.
/// Method: leaders that are made up answer, send on, break off and are not there.
/// </summary>
[Sleeps]
public sealed class LeaderExchangeTests : IDisposable
{
    private readonly LeaderExchange _exchange = new("n1", new PeerConnector(tls: null), () => null);

    public void Dispose() => _exchange.Dispose();

    [Fact]
    public async Task The_request_and_the_answer_pass_as_they_are()
    {
        Dictionary<string, string> seen = [];
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) =>
        {
            seen = context.Request.Headers.ToDictionary(header => header.Key, header => header.Value.ToString());
            context.Response.Headers["Wiber-Next-Offset"] = "8";
            return FakeApiNode.JsonAsync(context, """{"n":1}""", 201);
        });
        HttpContext client = Ask("POST", "/v1/topics/a%20b?partition=1", "{}");
        client.Request.Headers.Authorization = "Bearer wiber_token";
        client.Request.Headers["traceparent"] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        client.Request.Headers["Wiber-Producer"] = "7";
        client.Request.Headers.Host = "follower";

        Assert.True(await _exchange.TryAskAsync(client, new("n2", leader.Uri)));

        FakeApiNode.Recorded recorded = Assert.Single(leader.Requests);
        Assert.Equal(("/v1/topics/a%20b?partition=1", "7", "application/json", "{}"), (recorded.Target, recorded.Producer, recorded.ContentType, recorded.Body));
        Assert.Equal("Bearer wiber_token", seen["Authorization"]);
        Assert.Equal("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", seen["traceparent"]);
        Assert.Equal("n1", seen[RouteHeaders.ForwardedBy]);
        Assert.Equal(leader.Uri.Authority, seen["Host"]);
        Assert.Equal(201, client.Response.StatusCode);
        Assert.Equal("8", client.Response.Headers["Wiber-Next-Offset"]);
        Assert.Equal("""{"n":1}""", Encoding.UTF8.GetString(((MemoryStream)client.Response.Body).ToArray()));
    }

    [Theory]
    [InlineData("DELETE", null)]
    [InlineData("POST", null)]
    [InlineData("POST", "{}")]
    public async Task What_the_leader_got_and_did_not_answer_is_unknown_and_not_sent_again(string method, string? body)
    {
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) =>
        {
            if (context.Request.Method == "GET")
            {
                return FakeApiNode.JsonAsync(context, "{}");
            }

            context.Abort();
            return Task.CompletedTask;
        });

        // On a connection that was used before HttpClient tries again by itself.
        Assert.True(await _exchange.TryAskAsync(Ask("GET", "/v1/topics", null), new("n2", leader.Uri)));
        ProblemException error = await Assert.ThrowsAsync<ProblemException>(
            () => _exchange.TryAskAsync(Ask(method, "/v1/topics/t", body), new("n2", leader.Uri)));

        Assert.Equal((504, "outcome_unknown"), (error.Problem.Status, error.Problem.Code));
        Assert.Single(leader.Requests, request => request.Target == "/v1/topics/t");
    }

    [Fact]
    public async Task A_silent_leader_does_not_hold_a_request_after_it_is_replaced()
    {
        using var replaced = new CancellationTokenSource();
        await using FakeApiNode leader = await FakeApiNode.StartAsync(async (context, _) =>
        {
            await replaced.CancelAsync();
            await Task.Delay(Timeout.Infinite, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });

        // Without the replacement, the request would wait for as long as the leader passes health checks.
        Task<bool> asking = _exchange.TryAskAsync(Ask("POST", "/v1/topics/t?waitMs=30000", "{}"), new("n2", leader.Uri), replaced.Token);
        ProblemException error = await Assert.ThrowsAsync<ProblemException>(() => asking.WaitAsync(TimeSpan.FromSeconds(40)));

        Assert.Equal("outcome_unknown", error.Problem.Code);
    }

    [Fact]
    public async Task A_write_waits_for_as_long_as_the_leader_passes_health_checks()
    {
        using var exchange = new LeaderExchange("n1", new PeerConnector(tls: null), () => null, checkTimeout: TimeSpan.FromSeconds(2));
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) => HangAsync(context));
        int checks = 0;
        leader.Health = context => Interlocked.Increment(ref checks) <= 3 ? Task.CompletedTask : HangAsync(context);

        Task<bool> asking = exchange.TryAskAsync(Ask("POST", "/v1/topics/t/messages", "{}"), new("n2", leader.Uri));
        ProblemException error = await Assert.ThrowsAsync<ProblemException>(() => asking.WaitAsync(TimeSpan.FromSeconds(60)));

        Assert.Equal(("outcome_unknown", 4), (error.Problem.Code, checks));

        static async Task HangAsync(HttpContext context) =>
            await Task.Delay(Timeout.Infinite, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Fact]
    public async Task Another_cluster_at_the_address_of_a_member_gets_no_token()
    {
        using var exchange = new LeaderExchange("n1", new PeerConnector(tls: null), () => "test/1");
        await using FakeApiNode other = await FakeApiNode.StartAsync();
        other.Health = context => Task.FromResult(context.Response.StatusCode = context.Request.Headers[RouteHeaders.ClusterId] == "test/1" ? 421 : 200);

        ProblemException error = await Assert.ThrowsAsync<ProblemException>(
            () => exchange.TryAskAsync(Ask("DELETE", "/v1/topics/t", null), new("n2", other.Uri, "test/1")));

        Assert.Contains("leads to another cluster", error.Problem.Detail, StringComparison.Ordinal);
        Assert.Empty(other.Requests);
        Assert.True((await exchange.Checks.RunAsync(other.Uri)).IsDown);
    }

    [Fact]
    public async Task A_forwarded_request_names_the_cluster_even_if_the_client_does_not()
    {
        await using FakeApiNode other = await FakeApiNode.StartAsync((context, _) =>
        {
            context.Response.Headers[RouteHeaders.ClusterId] = "test/2";
            context.Response.StatusCode = context.Request.Headers[RouteHeaders.ClusterId] == "test/1" ? 421 : 200;
            return Task.CompletedTask;
        });

        ProblemException error = await Assert.ThrowsAsync<ProblemException>(
            () => _exchange.TryAskAsync(Ask("DELETE", "/v1/topics/t", null), new("n2", other.Uri, "test/1")));

        Assert.Contains("leads to another cluster", error.Problem.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failure_that_coincides_with_the_disconnect_of_the_client_is_a_cancellation()
    {
        HttpContext client = Ask("POST", "/v1/topics/t", "{}");
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) =>
        {
            // A new token, so that HttpClient does not notice the disconnect before it fails.
            client.RequestAborted = new CancellationToken(canceled: true);
            context.Abort();
            return Task.CompletedTask;
        });

        await Assert.ThrowsAsync<OperationCanceledException>(() => _exchange.TryAskAsync(client, new("n2", leader.Uri)));
    }

    [Fact]
    public async Task What_never_reached_a_leader_was_not_done()
    {
        var nobody = new Uri($"http://127.0.0.1:{FreePorts.Pick(1)[0]}");
        ProblemException error = await Assert.ThrowsAsync<ProblemException>(
            () => _exchange.TryAskAsync(Ask("POST", "/v1/topics", "{}"), new("n2", nobody)));

        Assert.Equal((503, "no_leader", 1), (error.Problem.Status, error.Problem.Code, error.Problem.RetryAfterSeconds));
    }

    [Fact]
    public async Task Who_does_not_lead_did_nothing_and_the_next_one_gets_all_of_it()
    {
        await using FakeApiNode second = await FakeApiNode.StartAsync((context, _) => FakeApiNode.StoredAsync(context));
        await using FakeApiNode first = await FakeApiNode.StartAsync((context, _) => FakeApiNode.RedirectAsync(context, second.Uri));
        string body = new('x', 60_000);
        HttpContext client = Ask("POST", "/v1/topics/t/messages", body);

        Assert.False(await _exchange.TryAskAsync(client, new("n2", first.Uri)));
        Assert.True(await _exchange.TryAskAsync(client, new("n2", second.Uri)));

        Assert.Equal(body, Assert.Single(second.Requests).Body);
    }

    [Fact]
    public async Task A_large_body_that_went_to_who_does_not_lead_must_be_sent_again_by_the_client()
    {
        await using FakeApiNode leader = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.RedirectAsync(context, new Uri("http://127.0.0.1:1")));
        ProblemException error = await Assert.ThrowsAsync<ProblemException>(
            () => _exchange.TryAskAsync(Ask("POST", "/v1/topics/t/messages", new string('x', 1_000_000)), new("n2", leader.Uri)));

        Assert.Equal((503, "no_leader"), (error.Problem.Status, error.Problem.Code));
    }

    [Fact]
    public async Task A_body_over_the_limit_does_not_arrive()
    {
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) => FakeApiNode.StoredAsync(context));
        ProblemException error = await Assert.ThrowsAsync<ProblemException>(
            () => _exchange.TryAskAsync(Ask("POST", "/v1/topics/t/messages", new string('x', 9_000_000)), new("n2", leader.Uri)));

        Assert.Equal((413, "too_large"), (error.Problem.Status, error.Problem.Code));
        Assert.Empty(leader.Requests);
    }

    [Fact]
    public async Task A_post_carries_the_token_and_returns_the_response_body()
    {
        string? authorization = null;
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) =>
        {
            authorization = context.Request.Headers.Authorization;
            return FakeApiNode.JsonAsync(context, """{"n":1}""");
        });

        byte[] body = await PostAsync(leader.Uri);

        Assert.Equal(("""{"n":1}""", "Bearer wiber_token"), (Encoding.UTF8.GetString(body), authorization));
    }

    [Fact]
    public async Task A_post_throws_the_problem_that_the_leader_returned()
    {
        await using FakeApiNode leader = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.JsonAsync(context, """{"code":"forbidden","detail":"no write access"}""", 403));

        ProblemException error = await Assert.ThrowsAsync<ProblemException>(() => PostAsync(leader.Uri));

        Assert.Equal((403, "forbidden", "no write access"), (error.Problem.Status, error.Problem.Code, error.Problem.Detail));
    }

    [Fact]
    public async Task The_outcome_of_a_post_is_unknown_only_after_its_body_was_sent()
    {
        await using FakeApiNode leader = await FakeApiNode.StartAsync((context, _) =>
        {
            context.Abort();
            return Task.CompletedTask;
        });

        ProblemException sent = await Assert.ThrowsAsync<ProblemException>(() => PostAsync(leader.Uri));
        ProblemException unsent = await Assert.ThrowsAsync<ProblemException>(() => PostAsync(new Uri($"http://127.0.0.1:{FreePorts.Pick(1)[0]}")));

        Assert.Equal(("outcome_unknown", "no_leader"), (sent.Problem.Code, unsent.Problem.Code));
    }

    private Task<byte[]> PostAsync(Uri leader) =>
        _exchange.PostAsync(new("n2", leader), "/v1/topics/t/messages", "{}"u8.ToArray(), "wiber_token", default, default);

    private static DefaultHttpContext Ask(string method, string pathAndQuery, string? body)
    {
        string[] parts = pathAndQuery.Split('?');
        var context = new DefaultHttpContext();
        context.Request.Method = method;
        context.Request.Path = Uri.UnescapeDataString(parts[0]);
        context.Request.QueryString = parts.Length > 1 ? new QueryString($"?{parts[1]}") : QueryString.Empty;
        context.Request.ContentType = body is null ? null : "application/json";
        context.Request.Body = new MemoryStream(Encoding.UTF8.GetBytes(body ?? ""));
        context.Response.Body = new MemoryStream();
        return context;
    }
}
