using Wiber.Client.Api;
using Wiber.Client.Publishing;

namespace Wiber.UnitTests.Client;

public sealed class MessageBatcherTests
{
    [Fact]
    public async Task Code_after_a_flush_may_block_on_the_next_one()
    {
        var response = new TaskCompletionSource<IReadOnlyList<PublishAnswer>>();
        var batcher = new MessageBatcher<int>((_, _) => response.Task, _ => ValueTask.CompletedTask, new(10, 10, 1_000));
        await batcher.AddAsync(OutgoingMessage.Text("x"), 0);
        Task<bool> blocked = batcher.FlushAsync().ContinueWith(
            _ => SpinWait.SpinUntil(IsCompleted(batcher.FlushAsync()), TimeSpan.FromSeconds(30)),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);

        await Task.Run(() => response.SetResult([]));

        Assert.True(await blocked);
        await batcher.DisposeAsync();

        static Func<bool> IsCompleted(Task task) => () => task.IsCompleted;
    }

    [Fact]
    public async Task A_flush_of_a_completed_batcher_waits_for_its_last_request()
    {
        var response = new TaskCompletionSource<IReadOnlyList<PublishAnswer>>();
        var batcher = new MessageBatcher<int>((_, _) => response.Task, _ => ValueTask.CompletedTask, new(10, 10, 1_000));
        await batcher.AddAsync(OutgoingMessage.Text("x"), 0);
        _ = batcher.CompleteAsync(Timeout.InfiniteTimeSpan);

        Task flush = batcher.FlushAsync();
        Assert.False(flush.IsCompleted);
        response.SetResult([]);
        await flush;

        await batcher.DisposeAsync();
        await batcher.FlushAsync();
    }

    [Fact]
    public async Task A_flush_of_a_stopped_batcher_fails()
    {
        using var stop = new CancellationTokenSource();
        await using var batcher = new MessageBatcher<int>(
            (_, token) => new TaskCompletionSource<IReadOnlyList<PublishAnswer>>().Task.WaitAsync(token),
            _ => ValueTask.CompletedTask,
            new(10, 10, 1_000),
            stop.Token);
        await batcher.AddAsync(OutgoingMessage.Text("x"), 0);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => batcher.FlushAsync());
    }

    [Fact]
    public async Task A_flush_of_a_completed_batcher_throws_the_failure_of_its_last_request()
    {
        var response = new TaskCompletionSource<IReadOnlyList<PublishAnswer>>();
        await using var batcher = new MessageBatcher<int>(
            (_, _) => response.Task, result => ValueTask.FromException(result.Error!), new(10, 10, 1_000));
        await batcher.AddAsync(OutgoingMessage.Text("x"), 0);
        _ = batcher.CompleteAsync(Timeout.InfiniteTimeSpan);

        Task flush = batcher.FlushAsync();
        response.SetException(new IOException());

        await Assert.ThrowsAsync<IOException>(() => flush);
    }
}
