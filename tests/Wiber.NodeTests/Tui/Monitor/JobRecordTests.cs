using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.FrontEndTests.Tui.Monitor;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.Sources;

namespace Wiber.NodeTests.Tui.Monitor;

/// <summary>Goal: an open job shows its lines while it runs, and its record after it has ended. Method: a worker on a real node.</summary>
public sealed class JobRecordTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("result", "result", "result")]
    [InlineData(null, "printed", "")]
    public async Task A_record_replaces_the_lines_and_a_job_that_has_ended_is_not_followed(string? result, string followed, string reopened)
    {
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.Supports(ClusterFeature.QueueHistory)), "the upgrade");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var client = new WiberClient([node.Http.BaseAddress!]);
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        string queue = $"open-{followed}";
        await client.CreateQueueAsync(queue, new QueuePolicy { KeepOutput = result is not null });
        JobHandle job = await client.StartJobAsync(queue, "row");
        QueueJob waiting = await client.PollJobAsync(queue, job.ToRange(), deadline.Token);
        await using GroupConsumer worker =
            await GroupConsumer.JoinQueueAsync(client, queue, options => options with { SessionTimeout = TimeSpan.FromMinutes(5) });
        _ = worker.HandleAsync(
            async (message, token) =>
            {
                message.WriteOutput("printed");
                await seen.Task.WaitAsync(token);
                if (result is not null)
                {
                    await message.StoreOutputAsync(OutgoingMessage.Text(result), token);
                }
            },
            deadline.Token);

        JobDetailPage ended = await OpenAsync(waiting);

        Assert.Equal([followed], ended.Output);
        Assert.Equal(reopened, string.Concat((await OpenAsync(ended.Job)).Output));
        await deadline.CancelAsync();

        async Task<JobDetailPage> OpenAsync(QueueJob opened)
        {
            var events = new EventQueue();
            var page = new JobDetailPage(opened, TimeZoneInfo.Utc) { Following = new Effect.FollowJob(opened) };
            Task following = JobEffects.FollowAsync(client, events, page.Following, default, deadline.Token);
            while (page.Following is not null)
            {
                var arrived = (MonitorEvent.LinesArrived)await events.Reader.ReadAsync(deadline.Token);
                page = page.Add(arrived.Page, arrived.IsRecord, SampleCluster.Running().State.Room);
                if (page.Output.Count > 0)
                {
                    seen.TrySetResult();
                }
            }

            await following;
            return page;
        }
    }
}
