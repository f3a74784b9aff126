using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Host;

/// <summary>A node of a restored cluster that did not restore the backup itself, and so has no mark.</summary>
public sealed class RestoredHistoryTests
{
    private readonly SimulatedDisk _disk = new();
    private readonly TestLog _log = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_never_reports_the_id_of_the_backup_while_it_receives_or_replays_the_log(bool replays)
    {
        AppendMembers(1);
        _log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        LogIndex restoredTo = _log.AppendNoOp().Index;
        (_log.Term, _log.TimestampUs) = (new Term(2), 2 * _log.TimestampUs);
        AppendMembers(StoreFixture.Options.NewDisk);
        AppendMembers(StoreFixture.Options.NewDisk, 2);
        _log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, restoredTo));
        LogEntry[] entries = [.. Enumerable.Range(0, _log.Count).Select(position => _log[position])];
        using (NodeData earlier = Open())
        {
            earlier.Log.Persist([StoreFixture.InTerm(2, replays ? entries : [])]);
        }

        using NodeData node = Open();
        foreach (LogEntry entry in entries)
        {
            Assert.Null(node.Broker.HistoryId);
            node.Log.Persist([StoreFixture.InTerm(2, replays ? [] : [entry])]);
            node.Broker.Apply(entry);
        }

        Assert.NotEqual(node.Broker.History.ParentId, Assert.NotNull(node.Broker.HistoryId));
        Assert.Equal(restoredTo, node.Broker.RestoredTo);
    }

    private NodeData Open() =>
        new(_disk, StoreFixture.Options with { Group = 1 }, _ => new MemoryBrokerStore(), Random.Shared, NullLogger.Instance);

    private void AppendMembers(params ulong[] disks) => _log.Append(Proposal.Of(
        EntryKind.Membership,
        new Membership(disks.Select((disk, i) => new Member(new NodeId($"n{i + 1}", disk), MemberRole.Voter, "host", 1 + i, 9 + i))).Encode()));
}
