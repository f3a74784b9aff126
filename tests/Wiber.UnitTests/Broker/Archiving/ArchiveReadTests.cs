using Wiber.Fixtures;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;
using Wiber.UnitTests.Broker.Topics;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>Archiving changes no result of a read, and a read costs what it returns in both tiers.</summary>
public sealed class ArchiveReadTests
{
    private readonly TestLog _log = new();
    private readonly ArchivingNode _node = new();

    public ArchiveReadTests() => _node.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero)));

    [Theory]
    [InlineData(1)]
    [FullSearchData(2)]
    [FullSearchData(3)]
    public void Every_read_returns_what_it_does_on_a_node_that_keeps_its_whole_log(int seed)
    {
        var random = new Random(seed);
        var reference = new MessageBroker(new MemoryBrokerStore(), _log);
        reference.Apply(_log[0]);
        void Apply(LogEntry entry)
        {
            reference.Apply(entry);
            _node.Apply(entry);
        }

        // The workload deletes its topics often, so one more topic lives for the whole run.
        var workload = new TopicWorkload(_log, seed);
        Apply(_log.AppendTopic("kept", TopicConfig.Default with { Partitions = 3 }));
        for (int round = 0; round < 12; round++)
        {
            for (int entries = random.Next(400); entries > 0; entries--)
            {
                Apply(workload.Append(reference));
                Apply(random.Next(5) == 0
                    ? _log.AppendCommand(new DeleteMessage(0, random.Next(3), random.Next((_log.Count / 3) + 1)))
                    : _log.AppendBatch("kept", random.Next(3), 0, 0, [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ =>
                        new TestMessage($"{random.Next()}", random.Next(4) == 0 ? $"id-{random.Next(300)}" : null))]));
            }

            if (random.Next(4) == 0)
            {
                Apply(_log.AppendCommand(new Reclaim()));
            }

            _node.Settle();
            if (random.Next(3) == 0)
            {
                _node.Restart(losesState: random.Next(2) == 0);
            }

            Assert.Equal(reference.Applied, _node.Broker.Applied);
            Assert.Equal(EveryRead.Of(reference, round), EveryRead.Of(_node.Broker, round));
        }

        Assert.InRange(_node.Log.Segments.Count, 1, 3);
        Assert.NotEmpty(_node.Archive.View.Files);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reading_each_of_many_partitions_reads_every_byte_about_once(bool isArchived)
    {
        const int Partitions = 40;
        _node.Apply(_log.AppendTopic("t", TopicConfig.Default with { Partitions = Partitions }));
        long published = 0;
        for (int entry = 0; entry < 30 * Partitions; entry++)
        {
            LogEntry batch = _log.AppendBatch("t", entry % Partitions, 0, 0, new TestMessage(Convert.ToHexString(Noise(entry))));
            published += batch.Record.Length;
            _node.Apply(batch);
        }

        if (isArchived)
        {
            _node.Settle();
        }

        long before = _node.Disk.ReadBytes;
        int messages = Enumerable.Range(0, Partitions).Sum(partition => EveryRead.Forward(_node.Broker, "t", partition).Count);

        Assert.Equal(30 * Partitions, messages);
        Assert.Equal(isArchived, _node.Log.PreviousIndex > LogIndex.Zero);
        Assert.InRange(_node.Disk.ReadBytes - before, published / 2, published * 5 / 4);
    }

    [Fact]
    public void A_consumer_at_the_end_reads_only_the_new_entry()
    {
        _node.Apply(_log.AppendTopic("t"));
        for (int offset = 0; offset < 100; offset++)
        {
            LogEntry entry = _log.AppendMessages("t", new TestMessage("new"));
            _node.Apply(entry);
            long before = _node.Disk.ReadBytes;

            ReadResult read = _node.Broker.Read("t", 0, offset, 100, 100_000);

            Assert.Equal(offset, Assert.Single(read.Messages).Offset);
            Assert.Equal(entry.Record.Length, _node.Disk.ReadBytes - before);
        }
    }

    private static byte[] Noise(int seed)
    {
        byte[] bytes = new byte[200];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }
}
