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
}
