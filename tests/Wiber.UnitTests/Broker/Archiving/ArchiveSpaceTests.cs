using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>Disk use follows the live messages, whatever other topics keep.</summary>
public sealed class ArchiveSpaceTests
{
    private const int SegmentBytes = ArchivingNode.SegmentBytes;

    private readonly TestLog _log = new();
    private readonly ArchivingNode _node = new();
    private readonly Random _random = new(1);

    [Fact]
    public void Nothing_is_archived_before_every_member_knows_the_archive()
    {
        Create("t", version: ClusterVersion.Kafka);
        Publish("t", 100);

        _node.Settle();

        Assert.Equal((LogIndex.Zero, LogIndex.Zero), (_node.Log.PreviousIndex, _node.Archive.View.Through));
    }

    [Fact]
    public void One_old_message_does_not_keep_the_expired_messages_of_another_topic()
    {
        Create("greeting");
        Create("metrics", TopicConfig.Default with { RetentionMessages = 10 });
        string greeting = Publish("greeting", 1)[0];
        for (int round = 0; round < 30; round++)
        {
            Publish("metrics", 100);
            Apply(_node.Broker.PlanRetention(_ => new Timestamp(long.MinValue))!);
            _node.Work();
        }

        _node.Settle();

        Assert.Equal([greeting], Payloads("greeting"));
        Assert.Equal(10, Payloads("metrics").Length);
        Assert.InRange(_node.MessageBytes, 0, 3 * SegmentBytes);
    }

    [Fact]
    public void Deleting_a_topic_frees_its_part_of_files_that_are_mostly_live()
    {
        Create("kept");
        Create("deleted");
        for (int round = 0; round < 100; round++)
        {
            Publish("kept", 3);
            Publish("deleted", 1);
        }

        _node.Settle();
        long before = _node.Archive.View.Bytes;
        Apply(new DeleteTopic("deleted"));
        _node.Settle();

        Assert.InRange(_node.Archive.View.Bytes, before * 70 / 100, before * 80 / 100);
        Assert.Equal(300, Payloads("kept").Length);
    }

    [Fact]
    public void Repetitive_messages_are_compressed_and_small_files_are_merged()
    {
        Create("logs");
        for (int round = 0; round < 60; round++)
        {
            for (int line = 0; line < 20; line++)
            {
                _node.Apply(_log.AppendMessages("logs", new TestMessage($"{round} {line} {new string('x', 1000)}")));
            }

            _node.Settle();
        }

        Assert.Equal(1200, Payloads("logs").Length);
        Assert.InRange(_node.Archive.View.Bytes, 1, 1200 * 1000 / 8);
        Assert.InRange(_node.Archive.View.Files.Length, 1, 10);
        Assert.InRange(_node.Archive.WrittenBytes, 1, 6 * _node.Archive.View.Bytes);
    }

    [Fact]
    public void The_last_message_of_a_block_that_compresses_to_less_than_a_byte_each_survives()
    {
        Create("t");
        _node.Apply(_log.AppendMessages("t", [.. Enumerable.Repeat(new TestMessage("on"), 5000)]));
        Apply(new Reclaim());
        _node.Settle();

        Apply(new TrimPartitions([new PartitionBeginning(0, 0, 4999)]));
        _node.Settle();

        Assert.Equal(["on"], Payloads("t"));
    }

    [Fact]
    public void A_reclaim_removes_a_message_that_was_aborted_after_it_was_archived()
    {
        // Many partitions make the blocks small, so the message is not in the first block of its file.
        Create("t", TopicConfig.Default with { Partitions = 256 });
        LogEntry init = _log.AppendCommand(new InitTransactions("p", ProducerEpoch.None, 60_000));
        _node.Apply(init);
        var producer = new ProducerEpoch((long)ProducerIdBlock.Of(init).First, 0);
        string[] kept = Publish("t", 20);
        string aborted = new(_random.GetItems<char>(Alphabet, 1000));
        RecordNumbers numbers = TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), mayOpen: true);
        _node.Apply(_log.AppendNumbered("t", numbers, new TestMessage(aborted)));
        Apply(new Reclaim());
        _node.Settle();
        Assert.Equal(2, Assert.Single(_node.Archive.View.Files).Blocks.Length);
        Assert.True(IsOnDisk(aborted));

        Apply(new EndTransaction("p", producer, IsCommit: false, RaisesEpoch: true));
        Apply(new Reclaim());
        _node.Settle();

        Assert.False(_node.Archiver.IsReclaiming);
        Assert.False(IsOnDisk(aborted));
        Assert.Equal(kept, Payloads("t"));
    }

    [Fact]
    public void After_a_reclaim_no_file_contains_a_deleted_payload()
    {
        Create("t");
        string[] archived = Publish("t", 60);
        _node.Settle();
        string[] active = Publish("t", 2);
        Apply(new TrimPartitions([new PartitionBeginning(0, 0, 1)]));
        Apply(new DeleteMessage(0, 0, 30));
        Apply(new DeleteMessage(0, 0, 61));
        _node.Settle();
        string[] deleted = [archived[0], archived[30], active[1]];
        Assert.All(deleted, payload => Assert.True(IsOnDisk(payload)));

        Apply(new Reclaim());
        _node.Work();

        Assert.Equal(_log.LastIndex, _node.Archiver.Status.ReclaimedAt);
        Assert.All(deleted, payload => Assert.False(IsOnDisk(payload)));
        Assert.Equal(archived.Concat(active).Except(deleted), Payloads("t"));
    }

    [Fact]
    public void A_reclaim_does_not_copy_the_segments_that_were_written_after_it()
    {
        Create("t");
        Publish("t", 60);
        Apply(new Reclaim());
        LogIndex reclaim = _log.LastIndex;
        Publish("t", 60);

        _node.Work();

        Assert.Equal((reclaim, reclaim.Previous), (_node.Archiver.Status.ReclaimedAt, _node.Archive.View.Through));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_delete_frees_files_that_another_topic_shares_after_another_program_has_filled_the_disk(bool isArchived)
    {
        (_node.CapacityBytes, _node.ReserveBytes) = (2 << 20, 200_000);
        _node.Restart();
        Create("kept");
        Create("deleted");
        List<string> kept = [];
        for (int round = 0; round < 100; round++)
        {
            kept.AddRange(Publish("kept", 1));
            Publish("deleted", 2);
        }

        if (isArchived)
        {
            _node.Settle();
        }

        _node.Archive.Space.Maintain();
        _node.Archive.Space.PrepareReclaim(() => _node.Archiver.LargestFileBytes);
        for (int round = 0; round < 3; round++)
        {
            _node.Disk.WriteAll($"other{round}", new byte[_node.Disk.CapacityBytes - _node.Disk.UsedBytes]);
            _node.Settle();
        }

        Apply(new DeleteTopic("deleted"));
        _node.Settle();

        Assert.InRange(_node.MessageBytes, 0, 150_000);
        Assert.Equal(kept, Payloads("kept"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_cannot_reach_a_delete_drops_its_messages_only_if_it_can_then_catch_up(bool fits)
    {
        Create("kept");
        Create("deleted");
        string[] kept = Publish("kept", 3);
        string archived = Publish("deleted", 60)[0];
        _node.Settle();
        string inLog = Publish("deleted", 60)[0];
        _log.AppendCommand(new DeleteTopic("deleted"));
        _node.Peers.Add(new ArchivingNode());
        _node.Peers[0].Follow(_log);

        _node.Archiver.Outlook = new SpaceOutlook(fits ? SpaceShortage.StaleMessages : SpaceShortage.DiskTooSmall);
        _node.Work();

        Assert.Equal((!fits, !fits), (IsOnDisk(archived), IsOnDisk(inLog)));
        Assert.Equal(kept, Payloads("kept"));
    }

    [Fact]
    public void A_node_that_awaits_a_snapshot_frees_only_the_entries_that_the_snapshot_supersedes()
    {
        Create("deleted");
        Publish("deleted", 100);
        var follower = new ArchivingNode { Peers = { _node } };
        follower.Log.Persist([StoreFixture.InTerm(_log[0].Term.Value, StoreFixture.ReadAll(_node.Log))]);
        Apply(new DeleteTopic("deleted"));
        LogIndex superseded = follower.Log.Segments[2].Last;

        follower.Archiver.Outlook = new SpaceOutlook(SpaceShortage.StaleMessages, SupersededIndex: superseded);
        follower.Work();

        Assert.Equal((superseded, 0), (follower.Log.PreviousIndex, follower.Archive.View.Bytes));
    }

    [Theory]
    [InlineData(1_001, false)]
    [InlineData(999, true)]
    public void A_full_node_fetches_its_archive_again_at_once_only_if_the_messages_have_shrunk(long liveBytes, bool fetches)
    {
        Create("t");
        Publish("t", 60);
        var follower = new ArchivingNode(options: new ArchiveOptions { BackoffMs = 0 }) { Peers = { _node } };
        follower.Follow(_log);
        follower.Settle();
        follower.Archiver.Outlook = new SpaceOutlook(SpaceShortage.StaleMessages, LiveBytes: 1_000);
        follower.Work();
        long fetched = follower.FetchedBytes;

        follower.Archiver.Outlook = new SpaceOutlook(SpaceShortage.StaleMessages, liveBytes);
        follower.Work();
        follower.Work();

        Assert.Equal(fetches ? 2 * fetched : fetched, follower.FetchedBytes);
    }

    [Fact]
    public void A_node_reports_a_full_disk_until_it_can_install_a_snapshot()
    {
        Create("t");
        _node.Broker.Checkpoint(_node.Store);
        using var source = new SnapshotSource(_log, _node.Store, () => 1);
        SnapshotPiece state = source.Read(0, 0, int.MaxValue);
        var follower = new ArchivingNode();
        follower.Log.Persist([StoreFixture.Receive(new SnapshotChunk(1, state.StateIndex, new Term(1), state.TotalBytes, 0, state.Data))]);
        follower.Store.IsFull = true;
        List<bool> reports = [];
        void Report(bool isFull)
        {
            reports.Add(isFull);
            follower.Store.IsFull = false;
        }

        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        new SnapshotInstaller(follower.Log, follower.Broker, Report, NullLogger.Instance, deadline.Token)
            .Install(new InstallJob(1, state.StateIndex));

        Assert.Equal([true, false], reports);
    }

    [Fact]
    public void Copies_whose_segments_are_not_deleted_yet_leave_the_space_that_is_granted_to_the_log()
    {
        (_node.CapacityBytes, _node.ReserveBytes) = (1 << 20, 300_000);
        _node.Restart();
        Create("t");
        Publish("t", 500);
        Apply(new Reclaim());
        _node.Archive.Space.GrantToLog(_node.Archive.Space.Measure()!.Value);

        for (int round = 0; round < 50; round++)
        {
            _node.Archiver.Run(nowMs: 0);
        }

        Assert.InRange(_node.Archive.View.Bytes, 1, _node.ReserveBytes / 4);
    }

    [Fact]
    public void Segments_do_not_wait_to_be_archived_when_space_is_low()
    {
        _node.CapacityBytes = 40 << 20;
        _node.Restart();
        Create("t");
        Publish("t", 60);
        _node.Work();
        Assert.Equal(LogIndex.Zero, _node.Archive.View.Through);

        _node.Disk.WriteAll("other", new byte[39 << 20]);
        _node.Work();

        Assert.Single(_node.Log.Segments);
    }

    [Fact]
    public void A_restart_completes_an_interrupted_reclaim_and_does_not_repeat_a_completed_one()
    {
        Create("t");
        string[] payloads = Publish("t", 60);
        _node.Settle();
        Apply(new DeleteMessage(0, 0, 30));
        Apply(new Reclaim());
        _node.Broker.Checkpoint(_node.Store);

        _node.Restart();
        _node.Work();

        Assert.False(IsOnDisk(payloads[30]));
        Apply(new DeleteMessage(0, 0, 31));
        _node.Restart();
        _node.Work();
        Assert.Equal((_log.LastIndex.Previous, 0), (_node.Archiver.Status.ReclaimedAt, _node.Archive.WrittenBytes));
    }

    [Fact]
    public void A_corrupt_checkpoint_is_replaced_before_it_is_needed()
    {
        Create("t");
        string[] payloads = Publish("t", 60);
        _node.Settle();
        _node.Disk.Flip(StorageLayout.Checkpoint, 100, 1);
        _node.Restart();
        _node.Settle();

        _node.Restart(losesState: true);

        Assert.Equal(payloads, Payloads("t"));
    }

    [Fact]
    public void A_fast_growing_state_is_copied_only_when_that_frees_as_much_log_and_an_idle_node_catches_up()
    {
        var node = new ArchivingNode(options: new ArchiveOptions { SettleMs = 0 });
        node.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero)));
        node.Apply(_log.AppendTopic("t"));
        var sizes = new Dictionary<LogIndex, long>();
        for (int batch = 0; batch < 100; batch++)
        {
            node.Apply(_log.AppendMessages(
                "t", [.. Enumerable.Range(0, 50).Select(i => new TestMessage(new string('x', 100), $"{batch}-{i}-{new string('0', 30)}"))]));
            node.Work();
            sizes[node.Checkpoint.Applied] = node.Checkpoint.Bytes;
        }

        Assert.InRange(node.Checkpoint.Bytes, 8 * SegmentBytes, long.MaxValue);
        Assert.InRange(sizes.Values.Sum() - node.Checkpoint.Bytes, 0, node.Broker.LogBytes * 5 / 4);
        node.Settle();
        Assert.InRange(node.Log.Segments.SkipLast(1).Sum(segment => segment.Bytes), 0, node.Checkpoint.Bytes / 4);
    }

    [Fact]
    public void A_pinned_file_stays_until_it_is_released()
    {
        Create("t");
        string payload = Publish("t", 60)[0];
        _node.Settle();
        using (ArchivePin pin = _node.Archive.Pin())
        {
            Apply(new DeleteTopic("t"));
            Apply(new Reclaim());
            _node.Settle();

            pin.View.Files[0].Verify(0);
            Assert.True(_node.Archiver.IsReclaiming);
        }

        _node.Work();

        Assert.False(_node.Archiver.IsReclaiming);
        Assert.False(IsOnDisk(payload));
    }

    [Theory]
    [InlineData(300_000, 0)]
    [InlineData(0, 1)]
    public void The_limits_of_the_log_remove_the_oldest_messages_of_all_topics_but_delayed_ones(long bytesMax, long ageMsMax)
    {
        Create(PlannedDelivery.WaitingTopic);
        Create("old");
        Create("new");
        Publish(PlannedDelivery.WaitingTopic, 1);
        Publish("old", 10);
        Publish("new", 300);
        long expiredUs = _log.TimestampUs - 1;
        Publish("new", 300);
        _node.Settle();

        Apply(_node.Broker.PlanLogRetention(new RetentionLimits(bytesMax, ageMsMax), _ => new Timestamp(expiredUs), _log.LastIndex)!);

        Assert.Single(Payloads(PlannedDelivery.WaitingTopic));
        Assert.Empty(Payloads("old"));
        Assert.InRange(Payloads("new").Length, 270, 370);
        Assert.InRange(_node.Broker.CountBytes(2), 300_000, long.MaxValue);
    }

    [Fact]
    public void A_trim_of_the_log_that_arrives_after_the_version_was_raised_removes_nothing()
    {
        Create("t", version: ClusterVersion.Kafka);
        Publish("t", 5);
        TrimLog late = _node.Broker.PlanTrim(_log, _log.LastIndex)!;
        Apply(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));

        Apply(late);

        Assert.Equal(5, Payloads("t").Length);
    }

    private void Create(string topic, TopicConfig? config = null, int version = ClusterVersion.Archive)
    {
        Apply(new RaiseVersion(version, LogIndex.Zero));
        _node.Apply(_log.AppendTopic(topic, config));
    }

    private void Apply(BrokerCommand command) => _node.Apply(_log.AppendCommand(command));

    /// <summary>The payloads are random, so that they are stored uncompressed and can be searched for.</summary>
    private string[] Publish(string topic, int count)
    {
        string[] payloads = [.. Enumerable.Range(0, count).Select(_ => new string(_random.GetItems<char>(Alphabet, 1000)))];
        Array.ForEach(payloads, payload => _node.Apply(_log.AppendMessages(topic, new TestMessage(payload))));
        return payloads;
    }

    private static ReadOnlySpan<char> Alphabet => "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

    private string[] Payloads(string topic) =>
        [.. EveryRead.Forward(_node.Broker, topic).Select(message => Encoding.UTF8.GetString(message.Open().Payload))];

    private bool IsOnDisk(string payload) =>
        _node.Paths.Any(path => _node.Disk.ReadAll(path).AsSpan().IndexOf(Encoding.UTF8.GetBytes(payload[100..140])) >= 0);
}
