using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Hosting;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Hosting;

public sealed class TypedTopicTests(SingleNode node) : IClassFixture<SingleNode>
{
    private static readonly Dictionary<string, string> Headers = new() { ["tenant"] = "ana" };

    [Fact]
    public async Task Headers_delays_batches_and_tombstones_reach_the_topic()
    {
        using ServiceProvider services = Build(new ServiceCollection());
        ITopic<int> topic = services.GetRequiredService<ITopic<int>>();
        var tomorrow = new DateTimeOffset(DateTime.UtcNow.Date.AddDays(2));

        await topic.PublishMessageAsync(new(1) { Key = "a", Id = "one", Headers = Headers });
        IReadOnlyList<PublishAnswer> results = await topic.PublishBatchAsync(
            [new(2), TopicMessage<int>.Tombstone("a"), new(3) { Delay = TimeSpan.FromDays(1) }, new(4) { DeliverAt = tomorrow }]);

        FetchAnswer page = await services.GetRequiredService<IWiberReader>()
            .FetchAsync("numbers", FetchStart.Earliest, consistency: ReadConsistency.Linearizable);
        Assert.Equal(["a=1", "=2", "a=null"], page.Messages.Select(each => $"{each.Key}={(each.IsPayloadNull ? "null" : each.GetText())}"));
        Assert.Equal(("one", "ana"), (page.Messages[0].Id, page.Messages[0].Headers!["tenant"]));
        Assert.NotNull(results[2].DeliverAt);
        Assert.Equal(tomorrow, results[3].DeliverAt);
        Assert.Empty(await topic.PublishBatchAsync([]));
        await Assert.ThrowsAsync<ArgumentNullException>(() => topic.PublishBatchAsync([new(5), null!]));
    }

    [Fact]
    public async Task A_substituted_publisher_receives_typed_messages_with_their_condition()
    {
        var publisher = new FakePublisher();
        using ServiceProvider services = Build(new ServiceCollection().AddSingleton<IWiberPublisher>(publisher));

        await services.GetRequiredService<ITopic<int>>().PublishMessageAsync(TopicMessage<int>.Tombstone("a") with { ExpectedOffset = 7 });

        Assert.True(publisher.Last is { Key: "a", IsPayloadNull: true, ExpectedOffset: 7 });
    }

    [Fact]
    public async Task The_container_does_not_dispose_a_client_that_the_application_owns()
    {
        using var client = new WiberClient([node.Http.BaseAddress!]);
        using (ServiceProvider services = Build(new ServiceCollection().AddSingleton(client)))
        {
            services.GetRequiredService<ITopic<int>>();
            services.GetRequiredService<IWiberRequestClient>();
        }

        Assert.Equal(0, (await client.PublishAsync("owned", "a")).Offset);
    }

    [Fact]
    public async Task A_released_implementation_gets_plain_messages_and_loses_no_field_silently()
    {
        var published = new List<string>();
        ITopic<int> topic = new ReleasedTopic(published);
        TopicMessage<int>[] unsupported =
        [
            new(0) { Headers = Headers }, new(0) { Delay = TimeSpan.FromHours(1) }, new(0) { DeliverAt = DateTimeOffset.MaxValue },
            new(0) { ExpectedOffset = 1 }, TopicMessage<int>.Tombstone("a"),
        ];

        await topic.PublishAsync(1, null);
        await topic.PublishBatchAsync([new(2) { Key = "k", Id = "i" }, new(3)]);

        await Assert.AllAsync(unsupported, each => Assert.ThrowsAsync<NotSupportedException>(() => topic.PublishMessageAsync(each)));
        Assert.Equal(["1", "2ki", "3"], published);
    }

    private ServiceProvider Build(IServiceCollection services) => services
        .AddWiber(options => options.ConnectionString = node.Http.BaseAddress!.ToString())
        .UseJson(JsonSerializerOptions.Web)
        .AddTopic<int>("numbers")
        .Services.BuildServiceProvider();

    private sealed class ReleasedTopic(List<string> published) : ITopic<int>
    {
        public string Name => "fake";

        public Task<PublishAnswer> PublishAsync(int message, string? key, string? id, CancellationToken cancellationToken)
        {
            published.Add($"{message}{key}{id}");
            return Task.FromResult(new PublishAnswer { Topic = Name, Partition = 0 });
        }
    }

    private sealed class FakePublisher : IWiberPublisher
    {
        public OutgoingMessage? Last { get; private set; }

        public Task<PublishAnswer> PublishAsync(
            string topic, OutgoingMessage message, Acks? acks, int? partition, CancellationToken cancellationToken)
        {
            Last = message;
            return Task.FromResult(new PublishAnswer { Topic = topic, Partition = 0 });
        }

        public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
            string topic, IReadOnlyList<OutgoingMessage> messages, Acks? acks, int? partition, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
