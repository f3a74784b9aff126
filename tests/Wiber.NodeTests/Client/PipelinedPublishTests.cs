using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client;

/// <summary>Ordinary applications stay on the publish connection. A handler counts the messages that leave it.</summary>
[Collection(nameof(Alone))]
public sealed class PipelinedPublishTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly PostCounter _posts = new();

    public void Dispose() => _posts.Dispose();

    [Fact]
    public async Task A_burst_beyond_the_window_and_a_list_of_one_message_are_pipelined()
    {
        const int Count = 3 * PublishWindow.Size;
        using WiberClient client = await ConnectAsync();

        PublishAnswer[] results = await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => client.PublishAsync("t", "x")));
        await client.PublishAsync("t", [OutgoingMessage.Text("x")]);

        Assert.Equal((0, Count), (_posts.Take(), results.DistinctBy(result => result.Offset).Count()));
    }

    [Fact]
    public async Task A_publish_under_an_activity_is_pipelined_and_the_node_continues_its_trace()
    {
        using WiberClient client = await ConnectAsync();
        var spans = new ConcurrentDictionary<ActivitySpanId, Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Wiber.Node",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = span => spans.TryAdd(span.ParentSpanId, span),
        };
        ActivitySource.AddActivityListener(listener);
        using Activity request = new Activity("request") { TraceStateString = "a=1" }.Start();

        await client.PublishAsync("t", "x");

        Activity publish = spans.Values.Single(span => span.TraceId == request.TraceId && span.OperationName == "publish");
        Assert.Equal((0, "a=1", "replicate"), (_posts.Take(), publish.TraceStateString, spans[publish.SpanId].OperationName));
    }

    private async Task<WiberClient> ConnectAsync()
    {
        var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client with { Handler = _posts });
        await TestCluster.WaitUntilAsync(
            async () => await client.PublishAsync("t", "x") is not null && _posts.Take() == 0, "a publish connection");
        return client;
    }

    private sealed class PostCounter() : DelegatingHandler(new SocketsHttpHandler())
    {
        private int _count;

        public int Take() => Interlocked.Exchange(ref _count, 0);

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Interlocked.Add(ref _count, request.Method == HttpMethod.Post ? 1 : 0);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
