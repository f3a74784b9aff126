using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>Corrupt or missing archive data is never served or skipped, and comes back from another node.</summary>
public sealed class ArchiveRepairTests
{
    private readonly TestLog _log = new();
    private readonly ArchivingNode _node = new();
    private readonly ArchivingNode _peer = new();
    private readonly List<string> _expected;

    public ArchiveRepairTests()
    {
        _log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));
        _log.AppendTopic("t", TopicConfig.Default with { Partitions = 3 });
        var random = new Random(1);
        for (int entry = 0; entry < 300; entry++)
        {
            _log.AppendBatch("t", entry % 3, 0, 0, new TestMessage(random.GetHexString(300)));
        }

        for (int position = 0; position < _log.Count; position++)
        {
            _node.Apply(_log[position]);
            _peer.Apply(_log[position]);
        }

        _expected = EveryRead.Of(_peer.Broker, 0);
        _node.Settle();
    }

    private ListedFile FirstFile => _node.Archive.View.Files[0].Listed;

    [Theory]
    [InlineData("block", false)]
    [InlineData("block", true)]
    [InlineData("index", true)]
    [InlineData("file", true)]
    public void A_read_fails_until_another_node_has_supplied_the_messages(string corrupt, bool hasPeerArchived)
    {
        Corrupt(corrupt);
        Assert.Throws<ArchiveCorruptException>(() => EveryRead.Forward(_node.Broker, "t", 0));
        _node.Settle();
        Assert.False(_node.Archiver.Status.IsComplete);
        if (hasPeerArchived)
        {
            _peer.Settle();
        }

        _node.Peers.Add(_peer);
        _node.Settle();

        Assert.True(_node.Archiver.Status.IsComplete);
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
        Assert.Equal(_node.Archive.View.Files.Length + 1, _node.Disk.List(StorageLayout.ArchiveFolder).Count);
    }

    [Fact]
    public void A_rebuilt_manifest_keeps_the_file_that_a_newer_one_displaces()
    {
        byte[] own = _node.Disk.ReadAll(FirstFile.Path);
        _node.Disk.WriteAll((FirstFile with { Id = 999 }).Path, own);

        new ArchiveListing(_node.Disk).Save(_node.Log.LastIndex);
        _node.Restart();

        Assert.Equal(own, _node.Disk.ReadAll($"{ForeignFiles.Folder}/{Assert.Single(_node.Disk.List(ForeignFiles.Folder))}"));
    }

    [Fact]
    public void A_valid_file_that_is_not_the_listed_one_survives_the_repair()
    {
        byte[] foreign = _node.Disk.ReadAll(FirstFile.Path);
        ArchiveFile.WriteFooter(foreign.AsSpan(^ArchiveFile.FooterBytes), _node.Archive.View.Files[0].Blocks.Length, default, new LogIndex(999));
        _node.Disk.WriteAll(FirstFile.Path, foreign);
        _node.Restart();
        _node.Peers.Add(_peer);

        _node.Settle();

        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
        Assert.Equal(foreign, _node.Disk.ReadAll($"{ForeignFiles.Folder}/{Assert.Single(_node.Disk.List(ForeignFiles.Folder))}"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_rebuilt_manifest_distinguishes_a_range_without_messages_from_a_lost_file(bool losesFile)
    {
        var node = new ArchivingNode(options: new ArchiveOptions { StepBytes = 1, MergeFilesMin = 99 });
        for (int entry = 0; entry < 1_500; entry++)
        {
            _ = entry % 700 == 699 ? _log.AppendMessages("t", new TestMessage("late")) : _log.AppendNoOp();
            node.Follow(_log);
            if (entry % 100 == 0)
            {
                node.Settle();
            }
        }

        List<string> expected = EveryRead.Of(node.Broker, 0);
        node.Disk.Delete(losesFile
            ? node.Archive.View.Files.Last(file => file.Listed.Through <= node.Log.PreviousIndex).Listed.Path
            : ArchiveManifest.Path);
        new ArchiveListing(node.Disk).Save(node.Log.LastIndex);
        node.Restart();
        Assert.True(node.Archiver.Status.LacksRange);

        node.Settle();

        Assert.Equal(losesFile, node.Archiver.Status.LacksRange);
        Assert.True(losesFile || expected.SequenceEqual(EveryRead.Of(node.Broker, 0)));
    }

    [Fact]
    public void Corruption_that_no_client_reads_is_found_and_only_its_partition_is_fetched()
    {
        long fileBytes = FirstFile.Bytes;
        Corrupt("block");
        _node.Peers.Add(_peer);

        _node.Settle();

        Assert.InRange(_node.FetchedBytes, 1, fileBytes / 2);
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Minutes_of_read_errors_change_no_archive_file(bool restarts, bool hasPeer)
    {
        string[] paths = [.. _node.Paths.Order()];
        _node.IsUnreadable = path => path.EndsWith(ListedFile.Suffix, StringComparison.Ordinal);
        _node.Peers.AddRange(hasPeer ? [_peer] : []);
        if (restarts)
        {
            _node.Restart();
        }

        ExhaustRetries();
        Assert.False(_node.Archiver.Status.IsComplete);
        _node.IsUnreadable = _ => false;
        _node.Settle();

        Assert.Equal((true, 0), (_node.Archiver.Status.IsComplete, _node.Repairs));
        Assert.Equal(paths, _node.Paths.Order());
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void Files_that_stay_unreadable_are_fetched_and_count_as_one_repair()
    {
        _node.IsUnreadable = _node.Archive.View.Files.Select(file => file.Listed.Path).ToHashSet().Contains;
        _node.Peers.Add(_peer);
        _node.Settle();
        Assert.Equal(0, _node.FetchedBytes);

        ExhaustRetries();

        Assert.Equal(1, _node.Repairs);
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void An_unreadable_checkpoint_is_kept_until_a_new_one_replaces_it()
    {
        _node.IsUnreadable = path => path == StorageLayout.Checkpoint;
        _node.Settle();
        Assert.Equal(0, _node.Repairs);
        ExhaustRetries();
        Assert.Equal(1, _node.Repairs);
        _node.Restart();

        Assert.True(Assert.Throws<StorageException>(() => _node.Restart(losesState: true)).IsUnreadable);

        _node.IsUnreadable = _ => false;
        _node.Restart();
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void An_unreadable_manifest_is_rewritten_after_the_retries()
    {
        int writes = _node.Disk.FileWrites;
        _node.IsUnreadable = _ => _node.Disk.FileWrites == writes;
        for (int read = 1; read < ReadRetries.FailuresMax; read++)
        {
            Assert.Throws<FileAccessException>(() => _node.Archive.RepairManifest());
        }

        Assert.True(_node.Archive.RepairManifest());
    }

    [Fact]
    public void The_state_can_be_rebuilt_only_from_an_intact_checkpoint_and_a_readable_log()
    {
        Assert.All([_node, _peer], node => Assert.True(StateCheckpoint.CanRebuildState(node.Disk, node.Log)));

        _node.Disk.Flip(StorageLayout.Checkpoint, _node.Checkpoint.Bytes - 1, 1);
        _peer.Disk.OnRead = () => throw StorageException.Unreadable("EIO");

        Assert.All([_node, _peer], node => Assert.False(StateCheckpoint.CanRebuildState(node.Disk, node.Log)));
    }

    [Fact]
    public void A_block_that_is_corrupt_on_every_node_is_dropped_when_its_last_message_is_deleted()
    {
        ArchivingNode[] nodes = CreateCorruptPair([1], [1], out TestLog log);
        ArchiveBlock block = nodes[0].Archive.View.Files[0].Blocks[1];

        for (long offset = block.FirstOffset; offset < block.EndOffset; offset++)
        {
            Assert.Equal(block.EndOffset - offset, Assert.Single(nodes[0].Archiver.CorruptOffsets).Messages);
            Assert.Throws<ArchiveCorruptException>(() => EveryRead.Forward(nodes[0].Broker, "t"));
            log.AppendCommand(new DeleteMessage(0, 0, offset));
            Array.ForEach(nodes, node => node.Follow(log));
        }

        Assert.Equal(100 - block.MessageCount, EveryRead.Forward(nodes[0].Broker, "t").Count);
        Array.ForEach(nodes, node => node.Work());
        Assert.All(nodes, node => Assert.True(node.Archiver.Status.IsComplete));
        Assert.All(nodes, node => Assert.Equal(100 - block.MessageCount, EveryRead.Forward(node.Broker, "t").Count));
    }

    [Fact]
    public void A_partition_is_assembled_from_the_intact_blocks_of_two_nodes()
    {
        ArchivingNode[] nodes = CreateCorruptPair([0, 2], [1], out _);

        Assert.All(nodes, node => Assert.Equal(100, EveryRead.Forward(node.Broker, "t").Count));
        Assert.All(nodes, node => Assert.Empty(node.Archiver.CorruptOffsets));
    }

    [Fact]
    public void Two_nodes_with_different_corrupt_blocks_repair_each_other()
    {
        _peer.Settle();
        Corrupt("block");
        ArchiveFile file = _peer.Archive.View.Files[0];
        _peer.Disk.Flip(file.Listed.Path, file.Listed.Bytes - ArchiveFile.IndexBytes(file.Blocks.Length) - 1, 1);
        _peer.Restart();
        _node.Peers.Add(_peer);
        _peer.Peers.Add(_node);

        _node.Settle();
        _peer.Settle();

        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
        Assert.Equal(_expected, EveryRead.Of(_peer.Broker, 0));
    }

    [Theory]
    [InlineData("block")]
    [InlineData("file")]
    public void A_single_node_recovers_when_the_affected_topic_is_deleted(string corrupt)
    {
        Corrupt(corrupt);
        _node.Settle();

        _node.Apply(_log.AppendCommand(new DeleteTopic("t")));
        _node.Settle();

        Assert.True(_node.Archiver.Status.IsComplete);
        Assert.Empty(_node.Archive.View.Files);
    }

    [Fact]
    public void A_node_whose_archive_folder_was_deleted_fetches_it_again()
    {
        _node.Paths.Where(path => path.StartsWith(StorageLayout.ArchiveFolder, StringComparison.Ordinal))
            .ToList().ForEach(_node.Disk.Delete);
        _node.Restart();
        _node.Settle();
        Assert.True(_node.Archiver.Status.LacksRange);
        Assert.Equal(0, _node.Broker.FindBounds("t", 0)!.Value.FirstOffset);
        Assert.Throws<ArchiveCorruptException>(() => _node.Broker.FindMessage("t", 0, 0));
        Assert.Throws<ArchiveCorruptException>(() => _node.Broker.FindOffsetByTime("t", 0, 0));

        _node.Peers.Add(_peer);
        _node.Settle();

        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_range_that_was_archived_without_its_messages_is_found_at_the_start_and_fetched(bool isWholeArchive)
    {
        LogIndex through = isWholeArchive ? _node.Archive.View.Through : FirstFile.Through;
        using (ArchiveWriter empty = _node.Archive.CreateWriter(LogIndex.Zero, through, SpacePurpose.Replicate, () => { }))
        {
            _node.Archive.Publish(empty, default);
        }

        _node.Restart();
        Assert.Throws<ArchiveCorruptException>(() => EveryRead.Forward(_node.Broker, "t", 0));
        _node.Settle();
        Assert.Throws<ArchiveCorruptException>(() => EveryRead.Forward(_node.Broker, "t", 0));
        Assert.False(_node.Archiver.Status.IsComplete);
        Assert.Equal([0, 1, 2], _node.Archiver.CorruptOffsets.Select(range => range.Partition));

        _node.Peers.Add(_peer);
        _node.Settle();

        Assert.True(_node.Archiver.Status.IsComplete);
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void One_copy_of_the_manifest_is_enough_and_files_without_any_are_kept()
    {
        _node.Disk.Flip(ArchiveManifest.Path, 30, 1);
        _node.Restart();
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
        string path = FirstFile.Path;

        _node.Disk.Delete(ArchiveManifest.Path);

        Assert.Contains("manifest is missing", Assert.Throws<StorageException>(() => _node.Restart()).Message, StringComparison.Ordinal);
        Assert.True(_node.Disk.Exists(path));
    }

    [Fact]
    public void An_older_manifest_does_not_delete_the_only_copy_of_a_file()
    {
        string path = FirstFile.Path;
        ArchiveManifest.Empty.Save(_node.Disk);

        _node.Restart();
        Assert.True(_node.Disk.Exists(path));

        _node.Settle();
        Assert.False(_node.Disk.Exists(path));
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void A_running_node_rewrites_a_deleted_file_and_checkpoint_by_itself()
    {
        _node.Disk.Delete(FirstFile.Path);
        _node.Disk.Delete(StorageLayout.Checkpoint);

        _node.Archive.FindMissing();
        _node.Settle();

        _node.Restart(losesState: true);
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void A_running_node_rewrites_a_file_that_was_replaced_by_a_rename()
    {
        SmallFile.Create(_node.Disk, FirstFile.Path, new byte[FirstFile.Bytes]);

        _node.Settle();

        _node.Restart();
        Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
    }

    [Fact]
    public void A_lagging_follower_fetches_only_what_it_lacks_before_it_accepts_a_snapshot()
    {
        var follower = new ArchivingNode { Peers = { _node } };
        for (int position = 0; position < _log.Count * 2 / 3; position++)
        {
            follower.Apply(_log[position]);
        }

        follower.Settle();
        Assert.False(follower.Archiver.TryCover(_node.Log.PreviousIndex));

        follower.Work();

        Assert.True(follower.Archiver.TryCover(_node.Log.PreviousIndex));
        Assert.InRange(follower.FetchedBytes, 1, _node.Archive.View.Bytes / 2);
        Assert.Equal(CountMessages(_node), CountMessages(follower));
        ArchiveView backedUp = follower.Archive.View.Within(follower.Log.PreviousIndex, follower.Log.LastIndex);
        Assert.Equal((follower.Log.PreviousIndex, follower.Log.PreviousIndex), (backedUp.Through, backedUp.Files[^1].Listed.Through));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_state_from_before_the_archive_asks_a_peer_about_the_entries_that_its_log_has_lost(bool wereTrimmed)
    {
        var history = new TestLog { InitialVersion = ClusterVersion.First };
        var leader = new ArchivingNode();
        var follower = new ArchivingNode { Peers = { leader } };
        history.AppendTopic("t");
        for (int entry = 0; entry < 300; entry++)
        {
            history.AppendMessages("t", new TestMessage(new string('x', 300)));
        }

        follower.Follow(history);
        LogIndex lost = follower.Log.RemovePrefix(history.LastIndex).Index;
        Assert.Throws<ArchiveCorruptException>(() => follower.Broker.Read("t", 0, 0, 1, 1));
        leader.Follow(history);
        history.AppendCommand(wereTrimmed ? leader.Broker.PlanTrim(history, lost)! : new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));
        leader.Follow(history);
        leader.Settle();
        leader.Log.RemovePrefix(lost);
        Assert.False(follower.Archiver.TryCover(history.LastIndex));

        follower.Settle();

        Assert.True(follower.Archiver.TryCover(history.LastIndex));
        Assert.Equal(wereTrimmed ? 301 - (int)lost.Value : 300, CountMessages(follower));
    }

    [Fact]
    public void A_follower_without_space_for_old_and_new_messages_first_frees_those_that_expired_meanwhile()
    {
        _peer.Apply(_log.AppendCommand(
            new TrimPartitions([.. Enumerable.Range(0, 3).Select(each => new PartitionBeginning(0, each, 100))])));
        var random = new Random(2);
        for (int entry = 0; entry < 300; entry++)
        {
            _peer.Apply(_log.AppendBatch("t", entry % 3, 0, 0, new TestMessage(random.GetHexString(300))));
        }

        _peer.Settle();
        _node.CapacityBytes = _node.Disk.UsedBytes + (_peer.Archive.View.Bytes / 2);
        _node.Restart();
        _node.Peers.Add(_peer);
        _node.Archiver.TryCover(_peer.Log.PreviousIndex);

        _node.Settle();

        Assert.True(_node.Archiver.TryCover(_peer.Log.PreviousIndex));
        Assert.Equal(CountMessages(_peer), CountMessages(_node));
    }

    /// <summary>Archives 100 messages of one partition on two nodes, corrupts blocks, and lets the nodes try to repair them.</summary>
    private static ArchivingNode[] CreateCorruptPair(int[] firstSlots, int[] secondSlots, out TestLog log)
    {
        log = new TestLog();
        log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));
        log.AppendTopic("t");
        for (int entry = 0; entry < 100; entry++)
        {
            log.AppendBatch("t", 0, 0, 0, new TestMessage(new Random(entry).GetHexString(3_000)));
        }

        log.AppendCommand(new Reclaim());
        ArchivingNode[] nodes = [new(options: new ArchiveOptions()), new(options: new ArchiveOptions())];
        foreach ((ArchivingNode node, int[] slots) in nodes.Zip([firstSlots, secondSlots]))
        {
            node.Follow(log);
            node.Settle();
            ArchiveFile file = node.Archive.View.Files[0];
            Array.ForEach(slots, slot => node.Disk.Flip(file.Listed.Path, file.BytesBetween(0, slot), 1));
            node.Restart();
            node.Peers.AddRange(nodes.Except([node]));
        }

        Array.ForEach(nodes, node => node.Settle());
        return nodes;
    }

    private static int CountMessages(ArchivingNode node) =>
        node.Archive.View.Files.SelectMany(file => file.Blocks.ToArray()).Sum(block => block.MessageCount);

    private void ExhaustRetries()
    {
        for (int minute = 0; minute < ReadRetries.FailuresMax; minute++)
        {
            Assert.True(Record.Exception(_node.Settle) is null or FileAccessException);
        }
    }

    private void Corrupt(string part)
    {
        if (part == "file")
        {
            _node.Disk.Delete(FirstFile.Path);
        }
        else
        {
            _node.Disk.Flip(FirstFile.Path, part == "block" ? 100 : FirstFile.Bytes - 100, 1);
        }

        _node.Restart();
    }
}
