using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: the transport's timeouts run on the injected clock.</summary>
public sealed class TimingTests
{
    private readonly ManualClock _clock = new();

    [Theory]
    [InlineData(true, 1_000)]
    [InlineData(false, 10_000)]
    public void Progress_restarts_an_idle_timeout_but_not_a_deadline(bool isDeadline, int leftMs)
    {
        using var call = new CallTimer(TimeSpan.FromSeconds(10), isDeadline, probe: null, _clock, CancellationToken.None);
        _clock.Advance(TimeSpan.FromSeconds(9));

        call.NoteProgress(_clock.NowMs());

        _clock.Advance(TimeSpan.FromMilliseconds(leftMs - 1));
        Assert.False(call.Token.IsCancellationRequested);
        _clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(call.Token.IsCancellationRequested);
    }

    [Fact]
    public async Task A_write_to_a_silent_node_has_an_unknown_outcome_at_its_deadline()
    {
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            arrived.TrySetResult();
            return Task.Delay(Timeout.Infinite, context.RequestAborted);
        });
        var deadline = TimeSpan.FromMinutes(2);
        using var client = new WiberClient([node.Uri], new() { Time = _clock, CallTimeout = deadline, AttemptTimeout = deadline * 2 });
        Task publish = client.PublishAsync("t", "x").WaitAsync(TimeSpan.FromSeconds(60));
        await Task.WhenAny(arrived.Task, publish);

        _clock.Advance(deadline);

        Assert.Equal(WiberErrorCodes.OutcomeUnknown, (await Assert.ThrowsAsync<WiberApiException>(() => publish)).Code);
    }
}
