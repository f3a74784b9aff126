using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Jobs.Delays;
using Wiber.UnitTests.Api.Kafka;
using Wiber.UnitTests.Api.OpenApi;

namespace Wiber.UnitTests.Api.Admission;

/// <summary>
/// Goal: no input reaches an invariant. Method: well-formed requests with invalid or extreme values go to a node, which fails the test
/// when it is disposed of if it reported a fatal error.
/// </summary>
public sealed class InvalidInputTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task Kafka_requests_with_an_invalid_topic_name_are_rejected()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        foreach (string name in (string[])["my orders", "", "..", "größe", "a\0b", new('x', 250)])
        {
            var create = new CreateTopicsRequest { Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 1 }] };
            CreateTopicsResponse created = await wire.CallAsync<CreateTopicsResponse>(CreateTopicsRequest.ApiKey, 7, create.Write);
            Assert.Equal(KafkaError.InvalidTopicException, (KafkaError)created.Topics[0].ErrorCode);
            Assert.Contains(TopicName.Rule, created.Topics[0].ErrorMessage, StringComparison.Ordinal);

            var delete = new DeleteTopicsRequest { TopicNames = [name] };
            DeleteTopicsResponse deleted = await wire.CallAsync<DeleteTopicsResponse>(DeleteTopicsRequest.ApiKey, 5, delete.Write);
            Assert.Equal(KafkaError.InvalidTopicException, (KafkaError)deleted.Responses[0].ErrorCode);
        }

        Assert.Equal(0, _node.Context.Broker.TopicCount);
    }

    [Fact]
    public async Task A_waiting_message_that_cannot_take_another_header_is_stored_again()
    {
        // Only a cluster that serves Kafka clients accepts 256 headers.
        (await KafkaWire.ConnectAsync(_node)).Dispose();
        using var client = new WiberClient([_node.Http.BaseAddress!]);
        var planned = new PlannedDelivery { Topic = "full", Time = DateTimeOffset.UtcNow.AddDays(7) };
        MessageHeader[] headers =
            [.. Enumerable.Repeat(new MessageHeader("h", ""), MessageBatchLimits.WideHeadersMax - 2), .. planned.ToHeaders()];
        await client.PublishAsync(PlannedDelivery.WaitingTopic, OutgoingMessage.Text("a") with { HeaderList = headers });

        var messages = new WaitingMessages(_node.Context.Broker, _node.Context.Loop, CancellationToken.None);
        Assert.True(await messages.RenewAsync(_node.Context.Delays.Now.TimeUs + (2 * TimeSpan.MicrosecondsPerDay)));

        Message copy = Assert.Single((await client.FetchAsync(PlannedDelivery.WaitingTopic, FetchStart.Earliest)).Messages);
        Assert.Equal((1L, "a", "full"), (copy.Offset, copy.GetText(), PlannedDelivery.Find(copy)?.Topic));
    }
}
