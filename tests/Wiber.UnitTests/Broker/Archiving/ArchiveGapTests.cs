using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>
/// An old release could archive entries without their messages, and a merge could then put both sides of the gap into one block.
/// </summary>
public sealed class ArchiveGapTests
{
    private const int Count = 100;

    /// <summary>The scrub takes one block at a time, so that a test can get ahead of it.</summary>
    private readonly ArchivingNode _node = new(options: new() { ScrubBytes = 1 });
    private readonly ArchivingNode _peer = new();
    private readonly TestLog _log = new();

    public ArchiveGapTests() => _log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));

    [Theory]
    [InlineData("nothing")]
    [InlineData("deletion")]
    [InlineData("retention")]
    [InlineData("compaction")]
    public void A_read_fails_until_the_gap_is_fetched_whatever_was_removed_beside_it(string removal)
    {
        CreateGap(removal);
        _node.Work();

        Assert.Throws<ArchiveCorruptException>(() => Offsets(_node));

        _node.Peers.Add(_peer);
        _node.Settle();
        Assert.Equal(Offsets(_peer), Offsets(_node));
        Assert.True(_node.Archiver.Status.IsComplete);
    }

    [Fact]
    public void The_scrub_reports_exactly_the_missing_offsets_and_deleting_them_keeps_the_others()
    {
        CreateGap("deletion");

        Scrub(_node);

        Assert.Equal("t/0: lost offsets 90 to 91 (count 2)", Assert.Single(_node.Archiver.CorruptOffsets).ToString());
        Assert.False(_node.Archiver.Status.IsComplete);
        Assert.Equal(1, _node.Archive.View.CorruptFiles);
        Apply(new DeleteMessage(0, 0, 90), new DeleteMessage(0, 0, 91));
        _node.Settle();
        Assert.Equal(0, _node.Archive.View.CorruptFiles);
        Assert.True(_node.Archiver.Status.IsComplete);
        Assert.Equal(Offsets(_peer), Offsets(_node));
    }

    [Fact]
    public void A_rewrite_does_not_move_an_unknown_gap_out_of_its_block()
    {
        CreateGap("deletion");
        _node.Work();

        Apply(new TrimPartitions([new PartitionBeginning(0, 0, 90)]), new Reclaim());
        _node.Work();

        Assert.Throws<ArchiveCorruptException>(() => Offsets(_node));
    }

    [Fact]
    public void A_node_does_not_pass_an_unknown_gap_on()
    {
        CreateGap("deletion");
        _node.Work();
        var follower = new ArchivingNode { Peers = { _node, _peer } };

        follower.Archiver.TryCover(_node.Archive.View.Through);
        follower.Settle();

        Assert.Equal(
            Offsets(_peer).Length,
            follower.Archive.View.Files.Sum(file => file.Blocks.ToArray().Sum(block => block.MessageCount)));
    }

    [Fact]
    public void A_gap_remains_reported_if_the_supplying_node_has_it_too()
    {
        CreateGap("deletion");
        _node.Peers.Add(new ArchivingNode(_node.Disk.Copy()));
        _node.Work();
        Assert.Throws<ArchiveCorruptException>(() => Offsets(_node));

        _node.Work();

        Assert.NotEqual(0, _node.FetchedBytes);
        Assert.Single(_node.Archiver.CorruptOffsets);
    }

    [Fact]
    public void A_gap_that_the_message_count_shows_is_found_before_any_read()
    {
        CreateGap("nothing");

        _node.Work();

        Assert.False(_node.Archiver.Status.IsComplete);
    }

    [Fact]
    public void A_backup_is_rejected_for_a_gap_that_no_read_has_found()
    {
        CreateGap("deletion");
        _node.Work();

        Assert.Contains("incomplete", TryBackUp(_node.Broker), StringComparison.Ordinal);

        _node.Peers.Add(_peer);
        _node.Work();
        Assert.Null(TryBackUp(_node.Broker));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_backup_of_a_killed_node_distinguishes_a_gap_from_a_deletion_that_was_not_stored(bool hasGap)
    {
        CreateGap("nothing");
        _node.Peers.AddRange(hasGap ? [] : [_peer]);
        _node.Work();
        Apply(new DeleteMessage(0, 0, 15));
        MergeWithout(15, 16, new ArchiveMarks(_log.LastIndex));
        var stored = new MessageBroker(_node.Store, new StoreLogReader(_node.Log, _node.Archive));

        string? error = TryBackUp(stored);

        Assert.Equal(hasGap ? true : null, error?.Contains("incomplete", StringComparison.Ordinal));
        Assert.Equal(_log.LastIndex.Previous, stored.AppliedIndex);
    }

    [Fact]
    public void A_node_that_catches_up_after_the_audit_has_no_gap()
    {
        CreateGap("nothing");
        _node.Peers.Add(_peer);
        _node.Work();
        Apply(new DeleteMessage(0, 0, 15));
        MergeWithout(15, 16, new ArchiveMarks(_log.LastIndex));
        var stored = new MessageBroker(_node.Store, new StoreLogReader(_node.Log, _node.Archive));
        Assert.True(BackupAudit.Run(stored, _node.Archive.View, default).HasGaps);

        stored.ApplyAll(_log);

        Assert.False(BackupAudit.ConfirmGaps(stored, _node.Log, _node.Archive.View, default));
    }

    [Fact]
    public void A_read_error_does_not_hide_a_gap_from_a_backup()
    {
        CreateGap("deletion");
        _node.Work();
        _node.IsUnreadable = _ => true;

        Assert.False(BackupAudit.Run(_node.Broker, _node.Archive.View, default).IsReadable);
    }

    /// <summary>Every read is complete or fails, while removals, rewrites and restarts change the blocks.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void No_history_hides_a_gap(int seed)
    {
        var random = new Random(seed);
        CreateGap(seed % 2 == 0 ? "deletion" : "compaction");
        for (int step = 0; step < 60; step++)
        {
            Action[] actions =
            [
                () => Apply(new DeleteMessage(0, 0, random.Next(2) == 0 ? random.Next(80, 90) : random.Next(92, Count))),
                () => Apply(new TrimPartitions([new PartitionBeginning(0, 0, random.Next(92))])),
                () => Apply(new Reclaim()),
                () => _node.Restart(),
                _node.Work,
            ];
            actions[random.Next(actions.Length)]();
            if (random.Next(6) == 0)
            {
                Assert.Throws<ArchiveCorruptException>(() => Offsets(_node));
            }
        }

        _node.Peers.Add(_peer);
        Scrub(_node);
        Assert.Equal(Offsets(_peer), Offsets(_node));
    }

    private static long[] Offsets(ArchivingNode node) => [.. EveryRead.Forward(node.Broker, "t").Select(each => each.Offset)];

    private static void Scrub(ArchivingNode node)
    {
        for (int round = 0; round < 20; round++)
        {
            node.Settle();
        }
    }

    /// <summary>Removes offsets 90 and 91 from the node's last block, and then as many others from the state.</summary>
    private void CreateGap(string removal)
    {
        CompactionConfig? compaction = removal == "compaction" ? CompactionConfig.Default : null;
        _log.AppendTopic("t", TopicConfig.Default with { Compaction = compaction });
        for (int offset = 0; offset < Count; offset++)
        {
            _log.AppendMessages("t", new TestMessage(new Random(offset).GetHexString(300), Key: $"{offset}"));
        }

        Apply(new Reclaim());
        _node.Settle();
        MergeWithout(90, 92);
        if (removal == "compaction")
        {
            _log.AppendMessages("t", new TestMessage("new", Key: "85"), new TestMessage("new", Key: "95"));
        }

        Apply(removal switch
        {
            "deletion" => [new DeleteMessage(0, 0, 85), new DeleteMessage(0, 0, 95)],
            "retention" => [new TrimPartitions([new PartitionBeginning(0, 0, 82)])],
            "compaction" => [new CompactPartitions([new CompactionStep(0, 0, Count + 2, 0)])],
            _ => [],
        });
        _node.Restart();
    }

    /// <summary>Writes blocks of ten offsets, but one block for those from 80 on.</summary>
    private void MergeWithout(long first, long end, ArchiveMarks marks = default)
    {
        ArchiveView view = _node.Archive.View;
        using ArchiveWriter merged = _node.Archive.CreateWriter(LogIndex.Zero, view.Through, SpacePurpose.Replicate, () => { });
        var builder = new BlockBuilder(merged.Add);
        IEnumerable<ArchivedEntry> entries =
            from file in view.Files
            from slot in Enumerable.Range(0, file.Blocks.Length)
            from entry in view.Cache.Read(new BlockLocation(file, slot))
            where entry.BaseOffset < first || entry.BaseOffset >= end
            select entry;
        foreach (IGrouping<long, ArchivedEntry> block in entries.GroupBy(entry => Math.Min(entry.BaseOffset / 10, 8)))
        {
            block.ToList().ForEach(entry => builder.Add(new ArchivedPartition(0, 0), entry, blockBytes: 1 << 20));
            builder.Flush();
        }

        _node.Archive.Publish(merged, marks);
    }

    /// <summary>Returns the error, or null.</summary>
    private string? TryBackUp(MessageBroker broker) => Record.Exception(() => BackupContent.Take(
        _node.Log, _node.Archive, _node.Store, broker, new("wiber", "n1"), isConfirmed: false).Dispose())?.Message;

    private void Apply(params BrokerCommand[] commands)
    {
        Array.ForEach(commands, command => _log.AppendCommand(command));
        _node.Follow(_log);
        _peer.Follow(_log);
    }
}
