using Wiber.Node.Api.Connections;

namespace Wiber.UnitTests.Api.Connections;

/// <summary>Goal: a burst of new TLS clients does not delay connected ones. Method: a serial scheduler stands for the thread pool.</summary>
public sealed class HandshakeQueueTests
{
    [Fact]
    public async Task A_request_overtakes_all_handshakes_that_have_no_slot()
    {
        using var slots = new SemaphoreSlim(2);
        var pool = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        Task[] handshakes = [];

        Task<int> request = await pool.StartNew(() =>
        {
            handshakes = [.. Enumerable.Range(0, 200).Select(_ => HandshakeQueue.WaitForTurnAsync(slots, CancellationToken.None))];
            return pool.StartNew(() => handshakes.Count(handshake => handshake.IsCompleted));
        });

        Assert.Equal(2, await request);
        await Task.WhenAll(handshakes).WaitAsync(TimeSpan.FromMinutes(1));
    }
}
