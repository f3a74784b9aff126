using System.Buffers;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Transport;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: the connection's thread runs no caller's code, and ends when the connection is idle. Method: the test holds the node's end of
/// the connection, and the clock.
/// </summary>
public sealed class PublishConnectionTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly ManualClock _clock = new();
    private FakeApiNode _node = null!;
    private NodeExchange _exchange = null!;
    private PublishConnection _connection = null!;
    private Stream _server = null!;
    private Task _closed = null!;

    public async Task InitializeAsync()
    {
        var accepted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _node = await FakeApiNode.StartAsync();
        _node.PublishConnection = async context =>
        {
            _server = await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
            _closed = Task.WhenAny(_server.CopyToAsync(Stream.Null));
            accepted.TrySetResult();
            await _closed;
        };
        _exchange = new NodeExchange(Deadline, time: _clock);
        _connection = await OpenAsync();
        await accepted.Task.WaitAsync(Deadline);
    }

    public async Task DisposeAsync()
    {
        _exchange.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task The_caller_continues_in_the_thread_pool()
    {
        Task<(Attempt, bool)> publish = PublishAsync();
        await RespondAsync();

        (Attempt attempt, bool isInPool) = await publish.WaitAsync(Deadline);

        Assert.Equal((AttemptOutcome.Answered, true), (attempt.Outcome, isInPool));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_idle_connection_closes_without_Dispose_and_is_reopened_on_demand(bool isUsed)
    {
        if (isUsed)
        {
            _clock.Advance(TimeSpan.FromSeconds(30));
            await Task.WhenAll(PublishAsync(), RespondAsync()).WaitAsync(Deadline);
        }

        _clock.Advance(TimeSpan.FromSeconds(59));
        Assert.False(_connection.IsBroken);
        _clock.Advance(TimeSpan.FromSeconds(2));

        Assert.True(_connection.IsBroken);
        await _closed.WaitAsync(Deadline);
        Assert.NotSame(_connection, await OpenAsync());
    }

    [Fact]
    public async Task A_connection_with_a_message_in_flight_is_not_idle()
    {
        Task<(Attempt Attempt, bool)> publish = PublishAsync();

        _clock.Advance(TimeSpan.FromMinutes(2));
        await RespondAsync();

        Assert.Equal(AttemptOutcome.Answered, (await publish.WaitAsync(Deadline)).Attempt.Outcome);
    }

    [Fact]
    public async Task A_message_without_a_response_has_an_unknown_outcome_and_closes_the_connection()
    {
        Task<(Attempt Attempt, bool)> publish = PublishAsync();

        _clock.Advance(TimeSpan.FromMinutes(11));

        Assert.True(_connection.IsBroken);
        Assert.Equal(AttemptOutcome.Unknown, (await publish.WaitAsync(Deadline)).Attempt.Outcome);
    }

    private async Task<PublishConnection> OpenAsync()
    {
        await TestCluster.WaitUntilAsync(() => Task.FromResult(_exchange.FindPublishConnection(_node.Uri) is not null), "a publish connection");
        return _exchange.FindPublishConnection(_node.Uri)!;
    }

    private async Task<(Attempt Attempt, bool IsInPool)> PublishAsync()
    {
        var batch = new MessageBatchWriter();
        batch.Begin("t", 0, 0, 0);
        Assert.True(batch.TryAdd(OutgoingMessage.Text("x").ToContent(), out _));
        var probe = new LivenessProbe(new NodeDirectory(new ClusterRoutes([_node.Uri])), _exchange, Deadline);
        var timeout = new PublishTimeout(TimeSpan.FromMinutes(10), null, probe);
        Attempt attempt = await _connection.TryPublish(batch, "t", null, false, timeout, CancellationToken.None)!.Value.ConfigureAwait(false);
        return (attempt, Thread.CurrentThread.IsThreadPoolThread);
    }

    private async Task RespondAsync()
    {
        var frame = new ArrayBufferWriter<byte>();
        PublishFrame.WriteStored(frame, number: 1, status: 200, default, "id"u8);
        await _server.WriteAsync(frame.WrittenMemory);
    }
}
