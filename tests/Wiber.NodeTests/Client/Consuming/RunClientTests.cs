using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>Starting, listing and awaiting runs with the client, against one node.</summary>
public sealed class RunClientTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly List<Task> _workers = [];
    private readonly string _split = $"s{Guid.NewGuid():n}";
    private readonly string _rows = $"r{Guid.NewGuid():n}";

    public async ValueTask InitializeAsync()
    {
        await _client.CreateQueueAsync(_split, new() { Attempts = 1 });
        await _client.CreateQueueAsync(_rows, new() { Attempts = 1 });
    }

    public async ValueTask DisposeAsync()
    {
        await _deadline.CancelAsync();
        await Task.WhenAll(_workers)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_handler_starts_children_in_several_requests_and_its_summary_receives_their_counts()
    {
        var summaries = new ConcurrentQueue<string>();
        Work(_rows, (row, _) => row.GetText() == "1500" ? throw new IOException("bad row") : Task.CompletedTask);
        Work(_split, async (job, token) =>
        {
            if (job.Run is { } run)
            {
                summaries.Enqueue($"{run.State}: {run}");
                return;
            }

            await _client.StartChildrenAsync(
                _rows, job.JobName!, Enumerable.Range(0, 2_500).Select(i => OutgoingMessage.Text($"{i}")), token);
            await _client.StartJobAfterAsync(_split, job.JobName!, "summary", token);
        });

        RunSummary ended = await (await _client.StartJobAsync(_split, "file")).WaitForRunAsync(_deadline.Token);

        Assert.Equal("1 dead, 2501 done", ended.ToString());
        Assert.Equal(["dead: 1 dead, 2500 done"], summaries);
        Assert.Equal("1500", (await _client.GetRunAsync(ended.Id)).Jobs[0].Preview);
    }

    [Fact]
    public async Task A_child_with_another_payload_fails_the_call_after_the_others_have_started()
    {
        await _client.StartJobAsync(_split, OutgoingMessage.Text("file") with { Id = "day" });
        IEnumerable<OutgoingMessage> rows =
            Enumerable.Range(0, 1_500).Select(i => OutgoingMessage.Text($"{i}") with { Id = $"{Math.Max(i, 1)}" });

        WiberApiException error =
            await Assert.ThrowsAsync<WiberApiException>(() => _client.StartChildrenAsync(_rows, $"{_split}/day", rows));

        Assert.Equal(WiberErrorCodes.RunConflict, error.Code);
        Assert.Equal(1_500, (await _client.GetRunAsync($"{_split}/day")).Run!.Unfinished);
    }

    [Fact]
    public async Task A_wait_names_the_error_and_the_queue_without_a_worker_that_prolong_it()
    {
        await _client.AlterQueueAsync(_split, new() { Attempts = 5 });
        await _client.StartJobAsync(_split, OutgoingMessage.Text("file") with { Id = "day" });
        await _client.StartChildrenAsync(_split, $"{_split}/day", ["bad"]);
        await _client.StartChildrenAsync(_rows, $"{_split}/day", ["row"]);
        Work(_split, (job, _) => job.GetText() == "bad" ? throw new IOException("offline") : Task.CompletedTask);
        var missing = new HashSet<string> { "offline", $"queue {_rows} has no worker" };
        using var explained = CancellationTokenSource.CreateLinkedTokenSource(_deadline.Token);
        var watch = new RunWatch(_client, _ => { })
        {
            Warn = text =>
            {
                missing.RemoveWhere(cause => text.Contains(cause, StringComparison.Ordinal));
                explained.CancelAfter(missing.Count == 0 ? 0 : Timeout.Infinite);
            },
        };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => watch.WaitAsync($"{_split}/day", timeout: null, explained.Token));

        Assert.Empty(missing);
    }

    private void Work(string queue, Func<Message, CancellationToken, Task> handler) => _workers.Add(Task.Run(async () =>
    {
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_client, queue, cancellationToken: _deadline.Token);
        await worker.HandleAsync(handler, _deadline.Token);
    }));
}
