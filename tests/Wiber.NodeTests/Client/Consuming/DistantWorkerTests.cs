using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>A worker behind a proxy that delays each request takes partial leases, and reads their messages separately.</summary>
public sealed class DistantWorkerTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const int Jobs = 6_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_job_runs_once_even_if_the_messages_of_a_partial_lease_cannot_be_read(bool rejectsReads)
    {
        string name = $"distant-{rejectsReads}";
        using var direct = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await direct.PublishAsync(name, [.. Enumerable.Range(0, Jobs).Select(number => OutgoingMessage.Text($"{number}"))]);
        int reads = 0;
        await using FakeApiNode proxy = await FakeApiNode.StartAsync(async (context, body) =>
        {
            bool isRead = context.Request.Path.Value!.EndsWith("/messages", StringComparison.Ordinal);
            Interlocked.Add(ref reads, isRead ? 1 : 0);
            await Task.Delay(100);
            await (isRead && rejectsReads
                ? FakeApiNode.ProblemAsync(context, 403, "forbidden")
                : FakeApiNode.ForwardAsync(context, body, node.Http));
        });
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);
        await client.EnsureQueueAsync(name);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(
            client, name, new() { Topics = [name], Queue = true, SessionTimeout = LongTimeouts.Session });
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        List<Message> jobs = await worker.ReceiveAsync(deadline.Token).Take(Jobs).ToListAsync();

        IEnumerable<Message> ordered = rejectsReads ? jobs.OrderBy(job => job.Offset) : jobs;
        Assert.Equal(Enumerable.Range(0, Jobs).Select(number => $"{number}"), ordered.Select(job => job.GetText()));
        Assert.InRange(reads, 1, rejectsReads ? 5 : Jobs);
    }
}
