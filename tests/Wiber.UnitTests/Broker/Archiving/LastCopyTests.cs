using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Simulation.Checks;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>The archive is repaired from any intact copy of this cluster's messages, and from no other.</summary>
public sealed class LastCopyTests
{
    private readonly TestLog _log = CreateLog(seed: 1);
    private readonly ArchivingNode _node;
    private readonly List<string> _expected;

    public LastCopyTests()
    {
        _node = Start(_log, owner: 1);
        _expected = EveryRead.Of(_node.Broker, 0);
        _node.Settle();
    }

    [Fact]
    public void Lost_files_that_overlap_on_all_nodes_are_repaired()
    {
        ArchivingNode[] peers = [Start(_log, 2, segmentBytes: 11_000), Start(_log, 3, segmentBytes: 11_000)];
        Array.ForEach(peers, peer => peer.Settle());
        Lose(_node, _ => true);
        Lose(peers[0], position => position % 2 == 0);
        Lose(peers[1], position => position % 2 == 1);

        AssertRepaired(true, peers);
    }

    [Theory]
    [InlineData(ReplacedFolder.Name, 200, true)]
    [InlineData("corrupt/log", 200, true)]
    [InlineData(ReplacedFolder.Name, 20, false)]
    public void Segments_that_a_node_without_any_state_has_set_aside_supply_their_intact_records(string folder, ulong corrupt, bool isRepaired)
    {
        ArchivingNode keeper = Keep(Start(_log, 2), StorageLayout.LogFolder, folder);
        (_, string path, int position, _) = CopyCensus.Scan(keeper.Disk).Single(each => each.Entry.Index.Value == corrupt);
        keeper.Disk.Flip(path, position + 200, 1);
        Lose(_node, file => file == 0);

        AssertRepaired(isRepaired, keeper);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_archive_of_a_rebuilt_node_is_a_source_unless_its_history_was_in_conflict(bool hadConflict)
    {
        ArchivingNode keeper = Keep(_node, StorageLayout.ArchiveFolder, "corrupt/archive");
        keeper.Disk.WriteAll($"corrupt/{(hadConflict ? ConflictMark.Prefix : "other")}7", []);
        Lose(_node, _ => true);

        AssertRepaired(!hadConflict, keeper);
    }

    [Fact]
    public void Entries_that_were_never_committed_are_not_a_source()
    {
        var deposed = new ArchivingNode();
        uint chain = 0;
        foreach (LogEntry entry in Enumerable.Range(0, _log.Count).Select(position => _log[position]))
        {
            var other = LogEntry.Seal(Proposal.Of(entry.Kind, entry.Body.Span), entry.Index, entry.Term.Next, 1, chain);
            deposed.Apply(other);
            chain = other.Header.Checksum;
        }

        Lose(_node, file => file == 0);

        AssertRepaired(false, Keep(deposed, StorageLayout.LogFolder, ReplacedFolder.Name));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(60)]
    [InlineData(100)]
    public void A_single_node_repairs_the_footer_or_the_stamp_of_a_file(int bytesFromEnd)
    {
        ListedFile file = _node.Archive.View.Files[0].Listed;
        _node.Disk.Flip(file.Path, file.Bytes + OwnerStamp.Bytes - bytesFromEnd, 1);
        _node.Restart();

        AssertRepaired(true);
        Assert.False(_node.Disk.Exists(file.Path));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(999, false)]
    public void The_file_of_a_twin_cluster_stops_the_start_and_stays(ulong id, bool losesManifest)
    {
        ArchivingNode twin = Start(CreateLog(seed: 2), owner: 2);
        twin.Settle();
        ListedFile file = twin.Archive.View.Files[0].Listed;
        (string path, byte[] content) = ((file with { Id = id }).Path, twin.Disk.ReadAll(file.Path));
        _node.Disk.WriteAll(path, content);
        if (losesManifest)
        {
            _node.Disk.Delete(ArchiveManifest.Path);
        }

        Assert.Contains(path, Assert.Throws<ForeignFolderException>(() => _node.Restart()).Message);
        Assert.Equal(content, _node.Disk.ReadAll(path));
    }

    private static TestLog CreateLog(int seed)
    {
        var log = new TestLog();
        log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));
        log.AppendTopic("t", TopicConfig.Default with { Partitions = 3 });
        var random = new Random(seed);
        for (int entry = 0; entry < 600; entry++)
        {
            log.AppendBatch("t", entry % 3, 0, 0, new TestMessage(random.GetHexString(300)));
        }

        return log;
    }

    private static ArchivingNode Start(TestLog log, ulong owner, int segmentBytes = ArchivingNode.SegmentBytes)
    {
        var node = new ArchivingNode(null, new ArchiveOptions { StepBytes = 1, MergeFilesMin = 99 }, segmentBytes) { Owner = owner };
        node.Restart();
        node.Follow(log);
        return node;
    }

    private static void Lose(ArchivingNode node, Func<int, bool> isLost)
    {
        node.Archive.View.Files.Where((_, position) => isLost(position)).ToList().ForEach(file => node.Disk.Delete(file.Listed.Path));
        node.Restart();
    }

    private static ArchivingNode Keep(ArchivingNode source, string from, string to)
    {
        var keeper = new ArchivingNode();
        keeper.Disk.CreateFolder(CorruptFolder.Name);
        keeper.Disk.CreateFolder(to);
        source.Disk.List(from).ToList().ForEach(name => keeper.Disk.WriteAll($"{to}/{name}", source.Disk.ReadAll($"{from}/{name}")));
        return keeper;
    }

    private void AssertRepaired(bool isRepaired, params ArchivingNode[] peers)
    {
        _node.Peers.AddRange(peers);
        _node.Settle();

        Assert.Equal(isRepaired, _node.Archiver.Status.IsComplete);
        if (isRepaired)
        {
            Assert.Equal(_expected, EveryRead.Of(_node.Broker, 0));
        }
    }
}
