using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>A node without Raft: the real log, archive, broker and archiver on a simulated disk, driven by the test.</summary>
internal sealed class ArchivingNode
{
    public const int SegmentBytes = 16 * 1024;

    private const int PageBytes = 8 * 1024;

    private readonly ArchiveOptions _options;
    private readonly int _segmentBytes;
    private long _nowMs;
    private int _fetches;

    public ArchivingNode(SimulatedDisk? disk = null, ArchiveOptions? options = null, int segmentBytes = SegmentBytes)
    {
        Disk = disk ?? new SimulatedDisk();
        _options = options ?? new ArchiveOptions { StepBytes = 2 * SegmentBytes, FileBytesMax = 256 * 1024, MergeFilesMin = 3 };
        _segmentBytes = segmentBytes;
        Restart();
    }

    public SimulatedDisk Disk { get; }

    /// <summary>The nodes that this one fetches from.</summary>
    public List<ArchivingNode> Peers { get; } = [];

    public LogStore Log { get; private set; } = null!;

    public ArchiveStore Archive { get; private set; } = null!;

    public MemoryBrokerStore Store { get; private set; } = new();

    public MessageBroker Broker { get; private set; } = null!;

    public Archiver Archiver { get; private set; } = null!;

    public StateCheckpoint Checkpoint { get; private set; } = null!;

    /// <summary>The size of the disk; null if it is unlimited. It takes effect at a restart.</summary>
    public long? CapacityBytes { get; set; }

    public long ReserveBytes { get; set; } = 1;

    /// <summary>The disk number in its archive files. It takes effect at a restart.</summary>
    public ulong Owner { get; set; }

    /// <summary>Called between the blocks of a file that the archiver writes.</summary>
    public Action Pace { get; set; } = () => { };

    /// <summary>The bytes that this node has fetched from others.</summary>
    public long FetchedBytes { get; private set; }

    public int Repairs { get; private set; }

    /// <summary>Decides by its path whether a read of the archive or the checkpoint fails.</summary>
    public Func<string, bool> IsUnreadable { get; set; } = _ => false;

    /// <summary>The size of the log and the archive.</summary>
    public long MessageBytes => Paths.Sum(path => (long)Disk.ReadAll(path).Length);

    public IEnumerable<string> Paths => new[] { StorageLayout.LogFolder, StorageLayout.ArchiveFolder }
        .SelectMany(folder => Disk.List(folder).Select(name => $"{folder}/{name}"));

    public void Restart(bool losesState = false)
    {
        Disk.RestartProcess();
        Store = losesState ? new MemoryBrokerStore() : Store;
        Log = LogStore.Open(
            Disk, StoreFixture.Options with { Group = 1, SegmentBytes = _segmentBytes, StartsSegment = Reclaim.IsIn });
        SpaceLedger? space = CapacityBytes is { } capacity
            ? new SpaceLedger(() => new Volume(capacity - Disk.UsedBytes, capacity), () => ReserveBytes, Disk) { BallastBytes = 32 * 1024 }
            : null;
        var failing = new FailingReadsDisk(Disk, path => IsUnreadable(path));
        Archive = ArchiveStore.Open(failing, space, Log.PreviousIndex, Owner);
        Broker = new MessageBroker(Store, new StoreLogReader(Log, Archive));
        Checkpoint = new StateCheckpoint(failing);
        Checkpoint.TryRestore(Broker, Log);
        while (Broker.AppliedIndex < Log.LastIndex)
        {
            Broker.Apply(Log.Read(Broker.AppliedIndex.Next, Log.LastIndex, 1)[0]);
        }

        var parts = new ArchiverParts(Broker, Store, Log, Archive, Checkpoint, NullLogger.Instance) { StartSearch = () => Search };
        Disk.CapacityBytes = CapacityBytes ?? Disk.CapacityBytes;
        Archiver = new Archiver(parts with { Fetch = Fetch, Pace = () => Pace(), Options = _options, OnRepaired = () => Repairs++ });
    }

    /// <summary>Loses power, and starts again.</summary>
    public void RestartMachine(Survival survival, bool losesState = false)
    {
        Disk.RestartMachine(survival);
        Store.LoseUnflushed();
        Restart(losesState);
    }

    /// <summary>Applies the entries of a history that the log lacks.</summary>
    public void Follow(TestLog history)
    {
        while (Log.LastIndex < history.LastIndex)
        {
            Apply(history[(int)Log.LastIndex.Value]);
        }
    }

    public void Apply(LogEntry entry)
    {
        Log.Persist([StoreFixture.InTerm(entry.Term.Value, entry)]);
        Broker.Apply(entry);
    }

    /// <summary>Lets a minute pass, and runs the archiver until it has nothing left to do.</summary>
    public void Settle()
    {
        for (int round = 0; round < 3; round++)
        {
            _nowMs += 20_000;
            Work();
        }
    }

    /// <summary>Does what is due without any time passing.</summary>
    public void Work()
    {
        if (Broker.TryFreeze() is { } delta)
        {
            Store.Write(delta);
            Broker.Written();
        }

        for (int steps = 0; Archiver.Run(_nowMs) | RemoveArchived(); steps++)
        {
            Assert.InRange(steps, 0, 10_000);
        }
    }

    private bool RemoveArchived()
    {
        LogIndex before = Log.PreviousIndex;
        return Log.RemovePrefix(Archiver.Removable).Index > before;
    }

    private IEnumerable<FoundMessages> Search(MessageSearch search)
    {
        foreach (ArchivingNode node in Peers.Prepend(this))
        {
            var files = new IntactMessages(new FailingReadsDisk(node.Disk, node.IsUnreadable), 1, node.Owner, isLogOpen: true);
            for (FoundMessages? found = files.Find(search); found is not null; found = files.Find(search with { AfterFile = found.File }))
            {
                yield return found;
            }
        }
    }

    private ArchivePage? Fetch(CopyRequest request)
    {
        Assert.True(++_fetches < 10_000, "the archiver does not stop fetching");
        CopyRequest received = ArchivePage.DecodeRequest(ArchivePage.EncodeRequest(request))!;
        foreach (ArchivingNode peer in Peers)
        {
            using var body = new MemoryStream();
            if (ArchivePage.TryServe(peer.Broker, peer.Archive.View, received, PageBytes, body))
            {
                FetchedBytes += body.Length;
                return ArchivePage.Decode(body.ToArray());
            }

            Assert.Equal(0, body.Length);
        }

        return null;
    }
}
