using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Archiving;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Host;

public sealed class NodeDataTests
{
    [Fact]
    public void A_power_loss_after_a_start_with_a_trimmed_log_loses_no_state()
    {
        var script = new ArchiveScript("archiving");
        ArchivingNode node = ArchiveScript.Archived(script.History);
        node.Apply(script.History.AppendTopic("unflushed"));
        node.Store.Write(node.Broker.TryFreeze()!);
        node.Disk.RestartProcess();

        using var data = new NodeData(node.Disk, StoreFixture.Options with { Group = 1 }, _ => node.Store, new Random(1), NullLogger.Instance);
        node.Store.LoseUnflushed();

        Assert.NotEqual(LogIndex.Zero, data.Log.PreviousIndex);
        Assert.Equal(script.History.LastIndex, node.Store.Load().Applied.Index);
    }
}
