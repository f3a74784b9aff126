using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Fixtures.Broker;
using Wiber.Fixtures.Client;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: a message is stored the same to the byte, whether it goes over a publishing connection or as JSON: a retry may go the other way,
/// and nodes tell a retry from another message by its bytes.
/// </summary>
public sealed class SingleMessageTests
{
    private static readonly PublishIdentity Identity = new(7, 9);

    private readonly TestLog _log = new();
    private readonly MessageBroker _broker;
    private readonly MessageRouter _router;

    public SingleMessageTests()
    {
        _broker = new MessageBroker(new MemoryBrokerStore(), _log);
        _router = new MessageRouter(_broker, () => default);
    }

    [Theory]
    [MemberData(nameof(SampleMessages.All), MemberType = typeof(SampleMessages))]
    public void Stored_it_is_what_json_is(OutgoingMessage message)
    {
        _broker.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero)));
        foreach (int? partition in new int?[] { null, 2 })
        {
            TopicMetadata topic = Topic(partitions: 5);
            var single = new MessageBatchWriter();
            Assert.True(EncodedBody.TryEncode("t", message, Identity with { Partition = partition }, single));
            RoutedBatch routed = EncodedPublish.ReadFrame(_router, topic, single.Body.Span, new(1, null, partition is not null, 0));

            RoutedBatch batch = _router.Begin(topic, partition, (Identity.Producer, Identity.Sequence));
            MessageJsonReader.ReadDocument(PublishBody.Of(message).Bytes.Span, batch);
            Assert.Equal(batch.Parts[0].Body.ToArray(), routed.Parts[0].Body.ToArray());
        }
    }

    [Fact]
    public void A_binary_key_is_accepted_but_not_the_numbers_of_a_Kafka_producer()
    {
        var batch = new MessageBatchWriter();
        Assert.True(EncodedBody.TryEncode("t", OutgoingMessage.Text("x") with { KeyBytes = new byte[] { 255 } }, Identity, batch));
        Problem Refuse() => Assert.Throws<ProblemException>(() => EncodedPublish.ReadFrame(_router, Topic(1), batch.Body.Span, default)).Problem;

        EncodedPublish.ReadFrame(_router, Topic(1), batch.Body.Span, default);

        batch.Begin("t", 0, new RecordNumbers(1, 0, 0));
        batch.TryAdd(new MessageContent { Payload = "x" }, out _);
        Assert.Equal(WiberErrorCodes.InvalidMessage, Refuse().Code);
    }

    private static TopicMetadata Topic(int partitions) => new(
        1,
        "t",
        TopicConfig.Default,
        [.. Enumerable.Range(0, partitions).Select(number => new PartitionMetadata(number, 0, 0, 0))]);

    [Fact]
    public void What_nodes_would_refuse_is_left_to_them()
    {
        OutgoingMessage[] wrong =
        [
            new() { Payload = new byte[] { 255 } },
            OutgoingMessage.Json("{"u8.ToArray()),
            OutgoingMessage.Json("1 2"u8.ToArray()),
            OutgoingMessage.Json(""u8.ToArray()),
            OutgoingMessage.Json(Encoding.ASCII.GetBytes(new string('[', 65) + new string(']', 65))),
            OutgoingMessage.Text("x") with { Id = "" },
            OutgoingMessage.Text("x") with { Key = "\ud800" },
        ];
        Assert.All(wrong, message => Assert.False(EncodedBody.TryEncode("t", message, Identity, new MessageBatchWriter())));
        Assert.False(EncodedBody.TryEncode("no topic", OutgoingMessage.Text("x"), Identity, new MessageBatchWriter()));
    }
}
