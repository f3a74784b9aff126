using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Client.Failover;
using Wiber.Protocol.Api;
using Wiber.UnitTests.Client.Policy;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: each kind of connection obeys the policy's verdict that its node is silent; <see cref="NodeLinkTests"/> covers the verdict.
/// Method: fake nodes and a fake clock.
/// </summary>
public sealed class SilenceTests : IAsyncLifetime
{
    private const string NoMessages = """{"messages":[],"nextOffset":0,"endOffset":0,"cursor":"0-0","complete":true}""";

    private readonly ManualClock _clock = new();
    private FakeApiNode _first = null!;
    private FakeApiNode _second = null!;
    private WiberClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        (_first, _second) = (await FakeApiNode.StartAsync(RespondAsync), await FakeApiNode.StartAsync(RespondAsync));
        _client = new WiberClient([_first.Uri, _second.Uri], PolicyBench.NoTimeouts with { Time = _clock });
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();

        // Ends the checks that still hang.
        _clock.Advance(TimeSpan.FromMinutes(1));
        await _first.DisposeAsync();
        await _second.DisposeAsync();
    }

    [Fact]
    public async Task Requests_and_streams_leave_a_node_that_goes_silent()
    {
        await _client.PublishAsync("t", "x");
        SilenceFirst();

        Task calls = Task.WhenAll(
            _client.PublishAsync("t", "x"),
            _client.FetchAsync("t", FetchStart.Latest, wait: TimeSpan.FromMinutes(1)),
            _client.HeartbeatAsync("g", "m", new GroupHeartbeat { JoinedAt = 1, Generation = 1 }, TimeSpan.FromSeconds(1)),
            _client.WaitUntilSilentAsync(_first.Uri));
        await _clock.AdvanceUntilAsync(() => calls.IsCompleted);

        await calls;
        Assert.Equal("2", _second.Requests.Last(request => request.Producer != "").Sequence);
    }

    [Fact]
    public async Task A_message_on_a_publish_connection_leaves_a_node_that_goes_silent()
    {
        var silenced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _first.PublishConnection = async context =>
        {
            Stream frames = await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
            await frames.ReadExactlyAsync(new byte[1]);
            SilenceFirst();
            silenced.SetResult();
            await frames.CopyToAsync(Stream.Null);
        };
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        Task publish = Task.CompletedTask;
        int published = 0;
        for (; !silenced.Task.IsCompleted; published++)
        {
            await publish;
            await Task.WhenAny(publish = _client.PublishAsync("t", "x", cancellationToken: deadline.Token), silenced.Task);
        }

        await _clock.AdvanceUntilAsync(() => publish.IsCompleted);

        await publish;
        Assert.Equal($"{published}", _second.Requests.First().Sequence);
    }

    [Fact]
    public async Task A_write_to_a_silent_node_has_an_unknown_outcome_at_its_deadline()
    {
        SilenceFirst();
        using var client = new WiberClient([_first.Uri], new() { Time = _clock, CallTimeout = TimeSpan.FromSeconds(2) });
        Task publish = client.PublishAsync("t", "x").WaitAsync(TimeSpan.FromMinutes(1));
        await PublishTests.WaitUntilAsync(() => !_first.Requests.IsEmpty);

        _clock.Advance(TimeSpan.FromSeconds(2));

        Assert.Equal(WiberErrorCodes.OutcomeUnknown, (await Assert.ThrowsAsync<WiberApiException>(() => publish)).Code);
    }

    [Fact]
    public async Task A_follower_is_asked_to_forward_to_an_unreachable_leader()
    {
        Uri leader = PublishTests.DeadNodes(1)[0];
        _first.Answer = (context, _) => context.Request.Headers.ContainsKey(WiberHeaders.Forward)
            ? FakeApiNode.StoredAsync(context, 7)
            : FakeApiNode.RedirectAsync(context, leader);
        var lines = new ConcurrentQueue<string>();
        using var client = new WiberClient([leader, _first.Uri], FakeTimeouts.Skipping with { Report = lines.Enqueue });

        Assert.Equal(7, (await client.PublishAsync("t", "x")).Offset);
        Assert.Contains($"cannot reach the leader at {leader.Authority}; sending through {_first.Uri.Authority}", lines);
    }

    [Fact]
    public async Task After_a_response_of_a_stalled_node_the_next_call_goes_to_another_one()
    {
        _first.Answer = (context, body) =>
        {
            context.Response.Headers[WiberHeaders.Stalled] = "true";
            return RespondAsync(context, body);
        };

        for (int i = 0; i < 3; i++)
        {
            await _client.FetchAsync("t", FetchStart.Latest);
        }

        Assert.Equal((1, 2), (_first.Requests.Count, _second.Requests.Count));
    }

    private void SilenceFirst()
    {
        _first.Health = context => Task.Delay(Timeout.Infinite, context.RequestAborted);
        _first.Answer = (context, _) => _first.Health(context);
    }

    private static Task RespondAsync(HttpContext context, string body) => context.Request switch
    {
        { Method: "GET" } => FakeApiNode.JsonAsync(context, NoMessages),
        { Path.Value: "/v1/topics/t/messages" } => FakeApiNode.StoredAsync(context),
        _ => FakeApiNode.JsonAsync(context, """{"group":"g","member":"m","joinedAt":1,"generation":1,"sessionTimeoutMs":1,"partitions":[]}"""),
    };
}
