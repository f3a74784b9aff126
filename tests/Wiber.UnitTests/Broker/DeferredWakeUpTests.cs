using Wiber.Node.Broker;

namespace Wiber.UnitTests.Broker;

public sealed class DeferredWakeUpTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly ProgressWaiters<string> _waiters = new();

    [Fact]
    public async Task A_reader_still_waits_during_the_batch()
    {
        using var cancel = new CancellationTokenSource();
        Task reader = _waiters.WaitAsync("orders", 0, () => 0, cancel.Token);

        _waiters.DeferDuring(() =>
        {
            _waiters.Complete("orders", 1);
            cancel.Cancel();
        });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reader.WaitAsync(Deadline));
    }

    [Fact]
    public async Task A_batch_that_fails_wakes_its_readers_and_defers_no_later_ones()
    {
        Task first = _waiters.WaitAsync("orders", 0, () => 0, CancellationToken.None);
        Task second = _waiters.WaitAsync("orders", 1, () => 0, CancellationToken.None);

        Assert.Throws<IOException>(() => _waiters.DeferDuring(() =>
        {
            _waiters.Complete("orders", 1);
            throw new IOException();
        }));
        await first.WaitAsync(Deadline);
        Assert.False(second.IsCompleted);
        _waiters.Complete("orders", 2);
        await second.WaitAsync(Deadline);
    }
}
