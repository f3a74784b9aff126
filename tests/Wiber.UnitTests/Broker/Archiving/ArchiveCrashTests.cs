using System.Text;
using Wiber.Fixtures;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Broker.Archiving;

// Goal: no fault during the archiver's work loses a message, brings a deleted one back, or leaks a file.
// Method: each kind of work runs once per file operation, with a fault injected into that operation. The node restarts, finishes
// the work, and must return exactly the messages of a broker that never archived anything.
public sealed class ArchiveCrashTests
{
    public static TheoryData<string> Work =>
        ["archiving", "merging", "rewriting", "removing", "repairing a block", "repairing an index", "transfer"];

    [Theory]
    [MemberData(nameof(Work))]
    public void A_power_loss_at_any_operation_loses_nothing(string work)
    {
        var script = new ArchiveScript(work);
        foreach (int operation in ListOperations(script))
        {
            var random = new Random(operation);
            Survival[] survivals = [Survival.Nothing, Survival.Everything, Survival.Torn(random), Survival.Sectors(random)];
            foreach (Survival survival in survivals)
            {
                ArchivingNode node = Crash(script, operation);
                node.RestartMachine(survival);
                Finish(script, node, $"operation {operation}, {survival} survives");
            }
        }
    }

    [Theory]
    [MemberData(nameof(Work))]
    public void A_kill_at_any_operation_loses_nothing_even_if_the_power_and_the_state_store_are_lost_next(string work)
    {
        var script = new ArchiveScript(work);
        foreach (int operation in ListOperations(script))
        {
            ArchivingNode node = Crash(script, operation);
            node.Restart();
            LogIndex through = node.Archive.View.Through;
            node.RestartMachine(Survival.Nothing, losesState: true);

            Assert.Equal(through, node.Archive.View.Through);
            Finish(script, node, $"operation {operation}");
        }
    }

    [Theory]
    [MemberData(nameof(Work))]
    public void A_full_disk_at_any_operation_only_delays_the_archiver(string work)
    {
        var script = new ArchiveScript(work);
        foreach (int operation in ListOperations(script))
        {
            ArchivingNode node = script.Start();
            node.Disk.FullAt = node.Disk.Operations + operation;
            try
            {
                script.Run(node);
            }
            catch (DiskFullException e) when (e.Message.StartsWith(StorageLayout.Members, StringComparison.Ordinal))
            {
                // The log store stops if it cannot overwrite this preallocated file.
                node.Restart();
            }

            node.Disk.FullAt = null;
            Finish(script, node, $"operation {operation}");
        }
    }

    [Fact]
    public void A_corrupt_block_of_entries_that_are_not_applied_yet_is_repaired()
    {
        var script = new ArchiveScript("transfer");
        ArchivingNode node = script.Start();
        script.Run(node);
        node.Disk.Flip(node.Archive.View.Files[^1].Listed.Path, 0, 1);

        node.Restart();
        node.Settle();

        script.InstallSnapshot(node);
        Assert.Equal(script.Messages, ArchiveScript.ReadMessages(node.Broker));
    }

    [Fact]
    public void An_index_that_becomes_corrupt_while_the_node_runs_is_repaired_without_another_node()
    {
        var script = new ArchiveScript("archiving");
        ArchivingNode node = ArchiveScript.Archived(script.History);
        node.Restart();
        ListedFile file = node.Archive.View.Files[0].Listed;
        using (IDiskFile content = node.Disk.Open(file.Path))
        {
            content.Write([new byte[8]], file.Bytes - ArchiveFile.FooterBytes);
        }

        node.Settle();

        node.Restart();
        Assert.Equal(script.Messages, ArchiveScript.ReadMessages(node.Broker));
    }

    [Fact]
    public void A_repair_does_not_fetch_reclaimed_messages_from_a_lagging_node()
    {
        TestLog history = new ArchiveScript("archiving").History;
        ArchivingNode lagging = ArchiveScript.Archived(history);
        history.AppendCommand(new DeleteMessage(0, 0, 0));
        history.AppendCommand(new Reclaim());
        ArchivingNode node = ArchiveScript.Archived(history);
        node.Disk.Flip(node.Archive.View.Files[0].Listed.Path, 0, 1);
        node.Peers.Add(lagging);
        node.Restart();
        history.AppendCommand(new Reclaim());

        node.Follow(history);
        node.Settle();
        lagging.Follow(history);
        node.Settle();

        Assert.True(node.Archiver is { IsReclaiming: false, Status.IsComplete: true });
        Assert.False(Contains(node, "first 0"));
        Assert.True(Contains(node, "second 0"));
    }

    [Fact]
    public void A_reclaim_waits_for_the_deletions_that_a_fetched_block_reflects()
    {
        TestLog history = new ArchiveScript("archiving").History;
        ArchivingNode node = ArchiveScript.Archived(history);
        node.Disk.Flip(node.Archive.View.Files[0].Listed.Path, 0, 1);
        node.Restart();
        LogEntry reclaim = history.AppendCommand(new Reclaim());
        history.AppendCommand(new DeleteMessage(0, 0, 0));
        node.Peers.Add(ArchiveScript.Archived(history));
        node.Settle();

        node.Apply(reclaim);
        node.Settle();
        Assert.True(node.Archiver is { IsReclaiming: true, Status.IsComplete: true });

        node.Follow(history);
        node.Settle();
        Assert.False(node.Archiver.IsReclaiming);
    }

    private static IEnumerable<int> ListOperations(ArchiveScript script)
    {
        ArchivingNode node = script.Start();
        (int operations, ArchiveView view) = (node.Disk.Operations, node.Archive.View);
        script.Run(node);
        Assert.NotEqual(view.ToManifest().Files, node.Archive.View.ToManifest().Files);
        return Enumerable.Range(1, node.Disk.Operations - operations).Where((_, i) => i % SeededSearch.Stride == 0);
    }

    private static ArchivingNode Crash(ArchiveScript script, int operation)
    {
        ArchivingNode node = script.Start();
        node.Disk.PowerLossAt = node.Disk.Operations + operation;
        Assert.Throws<PowerLossException>(() => script.Run(node));
        return node;
    }

    private static void Finish(ArchiveScript script, ArchivingNode node, string fault)
    {
        // While a file is lost, an unlisted one may be the last copy of its messages, and is kept.
        if (!node.Archiver.Status.LacksRange)
        {
            CheckFiles(node, fault);
        }

        if (!script.NeedsPeer)
        {
            CheckMessages(script, node, fault);
        }

        script.Run(node);
        if (script.IsTransfer)
        {
            script.InstallSnapshot(node);
        }

        CheckMessages(script, node, fault);
        ReclaimAll(node);
        Assert.True(node.Archiver is { IsReclaiming: false, Status.IsComplete: true }, fault);
        Assert.False(Contains(node, ArchiveScript.Deleted), fault);
        Assert.Single(node.Disk.List(StorageLayout.LogFolder));
        CheckFiles(node, fault);

        // The result must be durable, and must need neither another node nor the state store.
        node.RestartMachine(Survival.Nothing, losesState: true);
        CheckMessages(script, node, fault);
        CheckFiles(node, fault);
    }

    private static void ReclaimAll(ArchivingNode node)
    {
        LogRecordHeader last = node.Log.Read(node.Log.LastIndex, node.Log.LastIndex, 1)[0].Header;
        Proposal proposal = Proposal.Of(EntryKind.Command, new Reclaim().Encode());
        proposal.Time = last.Time;
        node.Apply(LogEntry.Seal(proposal, last.Index.Next, last.Term, last.Group, last.Checksum));
        node.Settle();
    }

    /// <summary>Whether a file contains a text, also in a compressed block.</summary>
    private static bool Contains(ArchivingNode node, string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        IEnumerable<ArchivedEntry> archived =
            from file in node.Archive.View.Files
            from slot in Enumerable.Range(0, file.Blocks.Length)
            from entry in file.ReadEntries(slot, size => new byte[size])
            select entry;
        return node.Paths.Any(path => node.Disk.ReadAll(path).AsSpan().IndexOf(bytes) >= 0)
            || archived.Any(each => each.Entry.Body.Span.IndexOf(bytes) >= 0);
    }

    private static void CheckMessages(ArchiveScript script, ArchivingNode node, string fault)
    {
        List<string> found = ArchiveScript.ReadMessages(node.Broker);
        Assert.True(found.SequenceEqual(script.Messages), $"{fault}: found\n{string.Join('\n', found)}");
    }

    private static void CheckFiles(ArchivingNode node, string fault)
    {
        string[] found =
        [
            .. node.Disk.List(StorageLayout.ArchiveFolder).Select(name => $"{StorageLayout.ArchiveFolder}/{name}")
                .Concat(node.Disk.List("").Where(name => name.EndsWith(StorageLayout.TemporarySuffix, StringComparison.Ordinal)))
                .Where(path => path != ArchiveManifest.Path),
        ];
        Assert.True(
            found.ToHashSet().SetEquals(node.Archive.View.Files.Select(file => file.Listed.Path)),
            $"{fault}: found {string.Join(", ", found)}");
    }
}
