using System.Threading.Channels;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>Whatever stands still because of a pause names the pause.</summary>
public sealed class PauseNoticeTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_wait_names_a_pause_that_begins_later_and_so_does_its_timeout()
    {
        await _client.CreateQueueAsync("waited");
        await _client.PublishAsync("waited", "job");
        var warnings = Channel.CreateUnbounded<string>();
        var control = new JobControl(_client, "waited", _ => { }) { Warn = text => warnings.Writer.TryWrite(text) };
        _ = control.WaitAsync(default(JobFilter), timeout: null, _deadline.Token);
        Assert.Contains("has no worker", await warnings.Reader.ReadAsync(_deadline.Token), StringComparison.Ordinal);

        await _client.PauseGroupAsync("waited");

        Assert.Equal(
            "queue waited is paused, so no job starts until you call ResumeGroupAsync",
            await warnings.Reader.ReadAsync(_deadline.Token));
        TimeoutException timeout = await Assert.ThrowsAnyAsync<TimeoutException>(() => new JobControl(_client, "waited", _ => { })
            .WaitAsync(default(JobFilter), TimeSpan.FromSeconds(5), _deadline.Token));
        Assert.EndsWith("; the queue is paused", timeout.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_starting_worker_the_queue_and_a_skipping_schedule_name_the_pause()
    {
        await _client.CreateQueueAsync("night");
        await _client.CreateScheduleAsync(
            "night", "0 2 29 2 *", "night", OutgoingMessage.Text("start"), new() { SkipIfUnfinished = true });
        await _client.RunScheduleAsync("night");
        Assert.Equal(
            (false, null), ((await _client.GetQueueAsync("night")).Paused, (await _client.GetSchedulesAsync())[0].Error));

        await _client.PauseGroupAsync("night");

        await using GroupConsumer worker =
            await GroupConsumer.JoinAsync(_client, "night", new() { Topics = ["night"], Queue = true });
        Assert.StartsWith("queue night is paused", worker.Warning, StringComparison.Ordinal);
        Assert.True((await _client.GetQueueAsync("night")).Paused);
        Assert.Contains("queue \"night\" is paused", (await _client.GetSchedulesAsync())[0].Error, StringComparison.Ordinal);
    }
}
