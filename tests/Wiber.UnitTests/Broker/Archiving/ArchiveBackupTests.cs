using System.Text;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Platform.Backups;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>A node creates no backup while its archive omits messages that its state still has.</summary>
public sealed class ArchiveBackupTests
{
    private readonly TestLog _log = new();
    private readonly ArchivingNode _leader = new();
    private readonly ArchivingNode _follower = new();

    /// <summary>The follower archives the first value of a key, and misses the second one.</summary>
    public ArchiveBackupTests()
    {
        _log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));
        _log.AppendTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default });
        _log.AppendMessages("t", new TestMessage("first", Key: "a"), new TestMessage("other", Key: "b"));
        _log.AppendCommand(new Reclaim());
        _follower.Follow(_log);
        _follower.Settle();
        _log.AppendMessages("t", new TestMessage("second", Key: "a"));
        _log.AppendCommand(new Reclaim());
        _leader.Follow(_log);
        _leader.Settle();
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void A_follower_with_files_from_a_later_state_must_catch_up_first(bool isOffline, bool isRelayed)
    {
        Refetch(_follower, from: isRelayed ? CreateRelay() : _leader);

        Assert.Equal(["other"], Payloads(_follower));
        Assert.Contains(
            "already deleted", Assert.Throws<BackupException>(() => Take(isOffline)).Message, StringComparison.Ordinal);
        _follower.Follow(_log);
        _follower.Work();
        Assert.Equal(_log.LastIndex, Take(isOffline));
        Assert.Equal(["other", "second"], Payloads(_follower));
    }

    [Fact]
    public void Entries_that_may_be_uncommitted_do_not_count_as_catching_up()
    {
        Refetch(_follower, from: _leader);

        _follower.Follow(_log);

        Assert.Throws<BackupException>(() => Take(isOffline: true));
        Assert.Equal(_log.LastIndex, Take(isOffline: false));
    }

    [Fact]
    public void A_lagging_follower_with_its_own_files_is_backed_up_as_it_is() =>
        Assert.Equal(_follower.Log.LastIndex, Take(isOffline: true));

    private static void Refetch(ArchivingNode node, ArchivingNode from)
    {
        node.Disk.Delete(node.Archive.View.Files[0].Listed.Path);
        node.Peers.Add(from);
        node.Restart();
        node.Settle();
        node.Restart();
    }

    private static string[] Payloads(ArchivingNode node) =>
        [.. EveryRead.Forward(node.Broker, "t").Select(message => Encoding.UTF8.GetString(message.Open().Payload))];

    /// <summary>Another follower that lags as much, and has the leader's files.</summary>
    private ArchivingNode CreateRelay()
    {
        var relay = new ArchivingNode();
        while (relay.Log.LastIndex < _follower.Log.LastIndex)
        {
            relay.Apply(_log[(int)relay.Log.LastIndex.Value]);
        }

        relay.Settle();
        Refetch(relay, from: _leader);
        return relay;
    }

    private LogIndex Take(bool isOffline)
    {
        using BackupContent content = BackupContent.Take(
            _follower.Log,
            _follower.Archive,
            _follower.Store,
            isOffline ? new MessageBroker(_follower.Store, _log) : _follower.Broker,
            new BrokerStoreIdentity("wiber", "n2"),
            isConfirmed: !isOffline);
        return content.Last;
    }
}
