using System.Buffers;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Publishing;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Fixtures.Client.Failover;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: a caller cannot stall the connection, which times out and closes when idle. Method: the test holds the node's end of
/// the connection, and the clock.
/// </summary>
public sealed class PublishConnectionTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly ManualClock _clock = new();
    private FakeApiNode _node = null!;
    private RequestSender _sender = null!;
    private PublishConnections _connections = null!;
    private PublishConnection _connection = null!;
    private Stream _server = null!;
    private Task _closed = null!;

    public async ValueTask InitializeAsync()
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
        var options = new WiberClientOptions { Time = _clock, CallTimeout = TimeSpan.FromMinutes(6), AttemptTimeout = TimeSpan.FromHours(1) };
        _sender = new RequestSender(options, new ConnectionOptions(), new LinkTable([_node.Uri]));
        _connections = new PublishConnections(_sender, options);
        _connection = await OpenAsync();
        await accepted.Task.WaitAsync(Deadline);
    }

    public async ValueTask DisposeAsync()
    {
        _connections.Dispose();
        _sender.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task A_continuation_that_blocks_does_not_stall_the_next_response()
    {
        using var second = new SemaphoreSlim(0);
        Task<bool> blocking = PublishAsync().ContinueWith(
            _ => second.Wait(Deadline), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        await RespondAsync();

        await Task.WhenAll(PublishAsync(), RespondAsync(number: 2));
        second.Release();

        Assert.True(await blocking);
    }

    [Fact]
    public async Task A_message_ends_at_its_deadline_while_others_make_progress()
    {
        Task<Attempt> late = PublishAsync();

        for (uint number = 2; number <= 13; number++)
        {
            _clock.Advance(TimeSpan.FromSeconds(30));
            await Task.WhenAll(PublishAsync(), RespondAsync(number)).WaitAsync(Deadline);
        }

        Assert.Equal((AttemptOutcome.Unknown, false), ((await late.WaitAsync(Deadline)).Outcome, _connection.IsBroken));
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
        Task<Attempt> publish = PublishAsync();

        _clock.Advance(TimeSpan.FromMinutes(2));
        await RespondAsync();

        Assert.Equal(AttemptOutcome.Answered, (await publish.WaitAsync(Deadline)).Outcome);
    }

    [Fact]
    public async Task A_message_without_a_response_has_an_unknown_outcome_and_closes_the_connection()
    {
        Task<Attempt> publish = PublishAsync();

        _clock.Advance(TimeSpan.FromMinutes(4));

        Assert.Equal(AttemptOutcome.Unknown, (await publish.WaitAsync(Deadline)).Outcome);
        Assert.True(_connection.IsBroken);
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "id")]
    public async Task The_connection_to_a_node_of_the_last_release_carries_no_job_and_no_id(bool isJob, string? id)
    {
        PublishTarget target = isJob ? PublishTarget.Queue("t") : new("t");

        Assert.Null(await _connections.TryPublishAsync(target, OutgoingMessage.Text("x") with { Id = id }, new(1, 1), false, _clock.NowMs(), default));
    }

    private async Task<PublishConnection> OpenAsync()
    {
        await TestCluster.WaitUntilAsync(() => Task.FromResult(_connections.Find(_node.Uri) is not null), "a publish connection");
        return _connections.Find(_node.Uri)!;
    }

    private async Task<Attempt> PublishAsync()
    {
        var batch = new MessageBatchWriter();
        batch.Begin("t", 0, 0, 0);
        Assert.True(batch.TryAdd(OutgoingMessage.Text("x").ToContent(), out _));
        return await _connection.TryPublish(batch, "t", default, _clock.NowMs(), default)!.Value.ConfigureAwait(false);
    }

    private async Task RespondAsync(uint number = 1)
    {
        var frame = new ArrayBufferWriter<byte>();
        PublishFrame.WriteStored(frame, number, status: 200, default, "id"u8);
        await _server.WriteAsync(frame.WrittenMemory);
    }
}
