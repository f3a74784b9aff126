using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: who receives may come first, before the topic and before the nodes, and misses nothing; who did not ask to wait for nodes
/// hears in time that there are none. Method: nodes that learn of the topic late, are behind, or start late.
/// </summary>
[Collection(nameof(Alone))]
public sealed class ReceiveWaitTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public static TheoryData<string> Starts => ["latest", "earliest", "last"];

    [Theory]
    [MemberData(nameof(Starts))]
    public async Task A_topic_that_does_not_exist_yet_is_waited_for_and_read_from_its_first_message(string start)
    {
        long end = 0;
        await using FakeApiNode node = await FakeApiNode.StartAsync(
            (context, _) => Interlocked.Read(ref end) == 0 ? UnknownAsync(context) : ServeAsync(context, Interlocked.Read(ref end)));
        using var client = new WiberClient([node.Uri]);

        Task<List<long>> received = ReceiveAsync(client, StartOf(start), 3);
        await PublishTests.WaitUntilAsync(() => node.Requests.Count > 6);
        Interlocked.Exchange(ref end, 3);

        Assert.Equal([0, 1, 2], await received.WaitAsync(Patience));
    }

    [Fact]
    public async Task A_node_that_is_behind_and_does_not_know_the_topic_leads_nobody_to_its_first_message()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
            context.Request.Query["consistency"] == "linearizable" || context.Request.Query.ContainsKey("cursor")
                ? ServeAsync(context, context.Request.Query.ContainsKey("cursor") ? 7 : 5)
                : UnknownAsync(context));
        using var client = new WiberClient([node.Uri]);

        Assert.Equal([5, 6], await ReceiveAsync(client, FetchStart.Latest, 2).WaitAsync(Patience));
    }

    [Fact]
    public async Task A_reader_keeps_waiting_if_a_call_times_out_at_a_node_that_is_not_ready()
    {
        int requests = 0;
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            // Longer than the call's timeout, so the call fails at once.
            context.Response.Headers.RetryAfter = "60";
            int request = Interlocked.Increment(ref requests);
            return request == 2 ? FakeApiNode.ProblemAsync(context, 503, "not_ready") : ServeAsync(context, request);
        });
        using var client = new WiberClient([node.Uri]);

        Assert.Equal([0, 1, 2], await ReceiveAsync(client, FetchStart.Earliest, 3).WaitAsync(Patience));
    }

    [Fact]
    public async Task Who_waits_for_the_cluster_receives_and_joins_as_soon_as_there_is_one()
    {
        var options = new WiberClientOptions { CallTimeout = TimeSpan.FromMilliseconds(100), WaitsForCluster = true };
        Uri address = PublishTests.DeadNodes(1)[0];
        using var client = new WiberClient([address], options);

        Task<List<long>> received = ReceiveAsync(client, FetchStart.Earliest, 2, partition: 0);
        Task<GroupConsumer> joining = GroupConsumer.JoinAsync(client, "g", new GroupConsumerOptions { Topics = ["t"] });

        // Several calls have failed by now.
        await Task.WhenAny(received, joining, Task.Delay(TimeSpan.FromSeconds(1)));
        Assert.False(received.IsCompleted || joining.IsCompleted);
        await using ScriptedGroupNode node = await ScriptedGroupNode.StartAsync(endOffset: 2, port: address.Port);

        Assert.Equal([0, 1], await received.WaitAsync(Patience));
        await (await joining.WaitAsync(Patience)).DisposeAsync();
    }

    [Fact]
    public async Task Who_does_not_ask_to_wait_hears_that_there_is_no_cluster()
    {
        using var client = new WiberClient(
            PublishTests.DeadNodes(1), new WiberClientOptions { CallTimeout = TimeSpan.FromMilliseconds(200) });

        WiberApiException[] errors =
        [
            await Assert.ThrowsAsync<WiberApiException>(() => ReceiveAsync(client, FetchStart.Latest, 1).WaitAsync(Patience)),
            await Assert.ThrowsAsync<WiberApiException>(
                () => GroupConsumer.JoinAsync(client, "g", new GroupConsumerOptions { Topics = ["t"] }).WaitAsync(Patience)),
        ];

        Assert.All(errors, error => Assert.Equal(("unreachable", true), (error.Code, error.IsTransient)));
    }

    [Fact]
    public async Task Waiting_for_the_cluster_ends_with_what_does_not_pass()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.ProblemAsync(context, 403, "forbidden"));
        using var client = new WiberClient([node.Uri], new WiberClientOptions { WaitsForCluster = true });

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => ReceiveAsync(client, FetchStart.Latest, 1).WaitAsync(Patience));

        Assert.Equal(("forbidden", false), (error.Code, error.IsTransient));
    }

    private static FetchStart StartOf(string name) => name switch
    {
        "latest" => FetchStart.Latest,
        "last" => FetchStart.Last(1),
        _ => FetchStart.Earliest,
    };

    private static async Task<List<long>> ReceiveAsync(WiberClient client, FetchStart start, int count, int? partition = null)
    {
        var offsets = new List<long>();
        await foreach (Message message in client.ReceiveAsync("t", start, partition))
        {
            offsets.Add(message.Offset);
            if (offsets.Count == count)
            {
                break;
            }
        }

        return offsets;
    }

    private static Task UnknownAsync(HttpContext context) => FakeApiNode.ProblemAsync(context, 404, "unknown_topic");

    private static Task ServeAsync(HttpContext context, long end) => ReadTests.ServeAsync(
        context, end, context.Request.Query["from"] == "latest" ? end : null);
}
