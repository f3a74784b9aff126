using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Reading;

/// <summary>A reader that filters by a field sleeps through other messages, and never reads them.</summary>
public sealed class FilteredWaitTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);
    private static readonly TestMessage Other = new("other") { Recipient = "bob" };
    private static readonly TestMessage Wanted = new("wanted", Key: "ana") { Recipient = "ana", Sender = "ana", Headers = [new("to", "ana")] };

    private readonly TestLog _log = new();
    private readonly MessageBroker _broker;
    private readonly TopicCursor _cursor;

    public FilteredWaitTests()
    {
        _broker = new MessageBroker(new MemoryBrokerStore(), _log);
        _broker.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero)));
        _broker.Apply(_log.AppendTopic("t", TopicConfig.Default with { Partitions = 2 }));
        _cursor = _broker.FindEnd("t", null);
    }

    [Theory]
    [InlineData("recipient")]
    [InlineData("key")]
    [InlineData("sender")]
    [InlineData("header")]
    public async Task Only_a_match_wakes_the_reader_and_is_read(string field)
    {
        Task waiting = _broker.TryWaitForMatchAsync(Query(field), _cursor, CancellationToken.None)!;
        for (int i = 0; i < 100; i++)
        {
            _broker.Apply(_log.AppendBatch("t", i % 2, 0, 0, Other));
        }

        Assert.Equal(1, _broker.WaiterCount);
        _broker.Apply(_log.AppendMessages("t", Other, Wanted));
        _broker.Apply(_log.AppendMessages("t", Other));
        await waiting.WaitAsync(Deadline);

        Assert.Equal(51, Assert.Single(_broker.Read(Query(field), _cursor).Messages).Offset);
        Assert.Equal((2L, 0), (_log.EntriesRead, _broker.WaiterCount));
    }

    [Fact]
    public async Task A_timeout_moves_the_cursor_up_to_an_open_transaction()
    {
        using var timeout = new CancellationTokenSource();
        Task waiting = _broker.TryWaitForMatchAsync(Query("key"), _cursor, timeout.Token)!;
        _broker.Apply(_log.AppendMessages("t", Other));
        ProducerEpoch producer = _broker.Apply(_log.AppendCommand(new InitTransactions("p", ProducerEpoch.None, 1_000))).Transaction!.Producer;
        _broker.Apply(_log.AppendNumbered("t", TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), true), Other));

        await timeout.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.Equal(1, _cursor[0]);
        Assert.True(_broker.TryWaitForMatchAsync(Query("key"), _cursor, CancellationToken.None) is null);
        Assert.Equal(0, _broker.WaiterCount);
    }

    [Fact]
    public async Task Deleting_the_topic_wakes_the_reader()
    {
        Task waiting = _broker.TryWaitForMatchAsync(Query("key"), _cursor, CancellationToken.None)!;

        _broker.Apply(_log.AppendCommand(new DeleteTopic("t")));
        _broker.Apply(_log.AppendTopic("t"));

        await waiting.WaitAsync(Deadline);
        Assert.True(_broker.TryWaitForMatchAsync(Query("key"), _cursor, CancellationToken.None) is null);
    }

    private static TopicRead Query(string field)
    {
        byte[] value = "ana"u8.ToArray();
        ReadFilter filter = field switch
        {
            "recipient" => new() { Recipient = value },
            "key" => new() { Key = value },
            "sender" => new() { Sender = value },
            _ => new() { Headers = [new HeaderCondition("to"u8.ToArray(), value)] },
        };
        return new TopicRead { Topic = "t", MessagesMax = 10, BytesMax = 10_000, Filter = filter };
    }
}
