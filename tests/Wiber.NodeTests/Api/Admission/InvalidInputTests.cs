using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Admission;

/// <summary>
/// Goal: no input reaches an invariant. Method: well-formed requests with invalid or extreme values go to a node, which fails the test
/// when it is disposed of if it reported a fatal error.
/// </summary>
public sealed class InvalidInputTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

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
            Assert.Equal(KafkaError.UnknownTopicOrPartition, (KafkaError)deleted.Responses[0].ErrorCode);
        }

        Assert.Equal(0, _node.Broker.TopicCount);
    }

    [Fact]
    public async Task An_error_message_that_quotes_a_long_name_fits_the_response()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        var describe = new DescribeConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = new('x', short.MaxValue) }] };

        DescribeConfigsResponse response = await wire.CallAsync<DescribeConfigsResponse>(DescribeConfigsRequest.ApiKey, 4, describe.Write);

        Assert.Equal(KafkaError.UnknownTopicOrPartition, (KafkaError)response.Results[0].ErrorCode);
    }

    [Fact]
    public async Task Records_that_are_already_deleted_cost_no_log_entry()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        using var client = new WiberClient([_node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync("t", OutgoingMessage.Text("a"));
        ulong before = _node.Broker.AppliedIndex.Value;
        var partition = new DeleteRecordsRequest.DeleteRecordsPartition { Offset = 1 };
        var delete = new DeleteRecordsRequest { Topics = [new() { Name = "t", Partitions = [.. Enumerable.Repeat(partition, 100)] }] };

        DeleteRecordsResponse response = await wire.CallAsync<DeleteRecordsResponse>(DeleteRecordsRequest.ApiKey, 2, delete.Write);

        Assert.All(response.Topics[0].Partitions, each => Assert.Equal((0, 1L), (each.ErrorCode, each.LowWatermark)));
        Assert.InRange(_node.Broker.AppliedIndex.Value - before, 1ul, 10ul);
    }

    [Theory]
    [InlineData("PUB a/b text")]
    [InlineData("SUB ..")]
    [InlineData("HISTORY a*b 1")]
    public async Task Line_commands_with_an_invalid_topic_name_are_rejected(string line)
    {
        string? response = await TextWire.CallAsync(_node.Get<NodeConfig>().LinePort!.Value, line);

        Assert.StartsWith("ERR the topic name", response, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_with_a_host_that_the_log_cannot_hold_is_rejected()
    {
        var member = new Member(new NodeId("n2", 2), MemberRole.Learner, new string('ü', 200), 1, 2);

        ProblemException rejected = await Assert.ThrowsAsync<ProblemException>(
            () => _node.Get<LogProposer>().ChangeMembershipAsync(new MembershipChange.Add(member), default, CancellationToken.None));

        Assert.Equal(WiberErrorCodes.InvalidNode, rejected.Problem.Code);
    }
}
