using System.Text;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.StateStore;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>A disk on which the archiver has one kind of work to do, and the messages that must be there afterwards.</summary>
internal sealed class ArchiveScript
{
    /// <summary>Part of the payload of every message that is deleted.</summary>
    public const string Deleted = "deleted";

    private static readonly ArchiveOptions SmallFiles = new() { StepBytes = 1_500, MergeFilesMin = 100 };

    private readonly ArchivingNode _prepared = new(null, SmallFiles, StoreFixture.SegmentBytes);
    private readonly ArchivingNode? _peer;
    private readonly ArchiveOptions _options;

    public ArchiveScript(string work)
    {
        _options = work == "merging" ? SmallFiles with { MergeFilesMin = 2 } : SmallFiles;
        IsTransfer = work == "transfer";
        History.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero));
        History.AppendTopic("kept", TopicConfig.Default with { Partitions = 2 });
        History.AppendTopic("dropped");
        Publish(0, 4);
        _prepared.Follow(History);
        Publish(4, 10);
        if (!IsTransfer)
        {
            _prepared.Follow(History);
        }

        if (work is "merging" or "rewriting" or "removing")
        {
            _prepared.Settle();
        }

        AppendDeletes(trimsAll: work == "removing");
        if (work == "rewriting")
        {
            History.AppendCommand(new Reclaim());
        }

        _peer = IsTransfer || work.StartsWith("repair", StringComparison.Ordinal) ? Archived(History) : null;
        if (!IsTransfer)
        {
            _prepared.Follow(History);
        }

        Corrupt(work);
        Messages = ReadWithoutArchive();
    }

    public TestLog History { get; } = new();

    /// <summary>The messages of a broker that has the whole history in its log.</summary>
    public List<string> Messages { get; }

    public bool IsTransfer { get; }

    /// <summary>Whether messages are missing until they are fetched.</summary>
    public bool NeedsPeer => _peer is not null;

    /// <summary>A new node that has archived a history.</summary>
    public static ArchivingNode Archived(TestLog history)
    {
        var node = new ArchivingNode(null, SmallFiles, StoreFixture.SegmentBytes);
        node.Follow(history);
        node.Settle();
        return node;
    }

    /// <summary>Describes every message that a broker returns.</summary>
    public static List<string> ReadMessages(MessageBroker broker) =>
    [
        .. from topic in broker.ListTopics()
           from partition in topic.Partitions
           from message in broker.Read(topic.Name, partition.Partition, 0, 1_000, 1024 * 1024).Messages
           select $"{topic.Name}/{partition.Partition}/{message.Offset} {message.Place} {message.TimestampUs} "
               + Encoding.UTF8.GetString(message.Open().Payload),
    ];

    /// <summary>Starts a node on a copy of the disk.</summary>
    public ArchivingNode Start()
    {
        var node = new ArchivingNode(_prepared.Disk.Copy(), _options, StoreFixture.SegmentBytes);
        node.Peers.AddRange(_peer is null ? [] : [_peer]);
        return node;
    }

    /// <summary>Does the work, or what is left of it.</summary>
    public void Run(ArchivingNode node)
    {
        if (IsTransfer)
        {
            node.Archiver.TryCover(_peer!.Log.PreviousIndex);
        }

        node.Settle();
    }

    /// <summary>Replaces a node's log and state with those of the peer, as a snapshot does.</summary>
    public void InstallSnapshot(ArchivingNode node)
    {
        var reset = new LogReset(_peer!.Log.Previous, new PlacedMembership(LogIndex.Zero, Membership.Unknown));
        node.Log.Persist([StoreFixture.InTerm(1, StoreFixture.ReadAll(_peer.Log)) with { Reset = reset }]);
        node.Disk.WriteAll(StorageLayout.Checkpoint, _peer.Disk.ReadAll(StorageLayout.Checkpoint));
        node.Restart();
    }

    private void Publish(int first, int end)
    {
        for (int round = first; round < end; round++)
        {
            string padding = new((char)('a' + round), 100);
            History.AppendBatch(
                "kept", round % 2, 0, 0, new($"first {round} {padding}"), new(round is 1 or 6 ? Deleted : $"second {round}"));
            History.AppendMessages("dropped", new TestMessage($"{Deleted} {round} {padding}"));
        }
    }

    private void AppendDeletes(bool trimsAll)
    {
        History.AppendCommand(new DeleteMessage(0, 1, 1));
        History.AppendCommand(new DeleteMessage(0, 0, 7));
        History.AppendCommand(new DeleteTopic("dropped"));
        if (trimsAll)
        {
            History.AppendCommand(new TrimPartitions([new PartitionBeginning(0, 0, 8), new PartitionBeginning(0, 1, 8)]));
        }
    }

    private void Corrupt(string work)
    {
        if (work.StartsWith("repair", StringComparison.Ordinal))
        {
            _prepared.Settle();
            ListedFile file = _prepared.Archive.View.Files[0].Listed;
            _prepared.Disk.Flip(file.Path, work == "repairing a block" ? 0 : file.Bytes - 1, 1);
        }
    }

    private List<string> ReadWithoutArchive()
    {
        var broker = new MessageBroker(new MemoryBrokerStore(), History);
        for (int position = 0; position < History.Count; position++)
        {
            broker.Apply(History[position]);
        }

        return ReadMessages(broker);
    }
}
