using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

// The archiver's thread, and its requests to other nodes.
internal sealed partial class SimulatedNode
{
    private ArchiveRecord _archiveRecord;
    private LogIndex _reclaimedAt;

    /// <summary>Whether the archive has nothing left to fetch, repair or reclaim.</summary>
    public bool IsArchiveAtRest => Archiver is { IsReclaiming: false, Status.IsComplete: true } && !HasCorruptArchive;

    /// <summary>Makes the node's requests for archived messages fail.</summary>
    public bool IsFetchBlocked { get; set; }

    /// <summary>
    /// The first state that needs none of the entries that <see cref="OmitArchivedEntries"/> removed. A gap whose messages were deleted
    /// is never fetched, so it fails reads again while the node replays an older snapshot.
    /// </summary>
    public LogIndex GapClosedAt { get; set; }

    public bool KnowsOfArchiveLoss => IsUp && !Archiver.Status.IsComplete;

    private Archiver Archiver => Runtime.Storage.Archiver;

    private ArchiveView View => _data!.Archive.View;

    private bool MayHaveGap => Broker.AppliedIndex < GapClosedAt;

    private bool HasCorruptArchive => _archiveRecord.CorruptFile is not null;

    /// <summary>Flips a bit in an archive file, which the node must repair. Returns false if there is no such file.</summary>
    public bool RotArchive()
    {
        if (_data is not { Broker.HasArchive: true, Archive.View.Files: { Length: > 0 } files })
        {
            return false;
        }

        string path = files[_world.Random.Next(files.Length)].Listed.Path;
        if (_disk.Rot(_world.Random, each => each == path) is not { } place)
        {
            return false;
        }

        _archiveRecord.CorruptFile = path;
        _world.Trace.Line(Name, $"a bit flipped at {place}");
        return true;
    }

    /// <summary>Merges the archive into one file that lacks a few entries of one partition; null if there are none.</summary>
    public ArchiveGap? OmitArchivedEntries()
    {
        ArchiveView view = View;
        (ArchivedPartition Key, ArchivedEntry Entry)[] entries =
        [
            .. from file in view.Files
               from slot in Enumerable.Range(0, file.Blocks.Length)
               from entry in view.Cache.Read(new BlockLocation(file, slot))
               orderby file.Blocks[slot].Partition.Order
               select (file.Blocks[slot].Partition, entry),
        ];
        if (entries.Length == 0 || view.Through > Broker.AppliedIndex)
        {
            return null;
        }

        int first = _world.Random.Next(entries.Length);
        (ArchivedPartition key, ArchivedEntry start) = entries[first];
        int end = first + entries.Skip(first).Take(_world.Random.Next(1, 4)).Count(each => each.Key == key);
        int blockBytes = _world.Random.Next(200, 8_000);
        using ArchiveWriter writer = _data!.Archive.CreateWriter(LogIndex.Zero, view.Through, SpacePurpose.Replicate, () => { });
        var blocks = new BlockBuilder(writer.Add);
        Array.ForEach([.. entries[..first], .. entries[end..]], each => blocks.Add(each.Key, each.Entry, blockBytes));
        blocks.Flush();
        _data.Archive.Publish(writer, default);
        GapClosedAt = LogIndex.MaxValue;
        ArchivedEntry last = entries[end - 1].Entry;
        var gap = new ArchiveGap(key, start.BaseOffset, last.EndOffset, start.Entry.Index.Previous, last.Entry.Index);
        _world.Trace.Line(Name, $"its archive lacks {gap}");
        return gap;
    }

    /// <summary>Checks every message that the node returns; false if it is down, or a read failed.</summary>
    public bool TryReadEverything() =>
        IsUp && !_checker.IsForked && TryRead(() => _world.Oracle.ReadAll(Name, IncompleteThrough, Broker));

    private void Archive()
    {
        ArchiveView before = View;
        bool hasWorked;
        try
        {
            hasWorked = RunArchiver();
        }
        catch (OperationCanceledException)
        {
            _world.Tally.Add("crashes while archiving");
            return;
        }
        catch (PowerLossException) when (_world.Random.Next(2) == 0)
        {
            _world.Tally.Add("crashes while archiving");
            Kill();
            return;
        }

        ArchiveView view = View;
        _world.Tally.Add("archive files repaired", _archiveRecord.Follow(view, _disk) ? 1 : 0);
        if (!ReferenceEquals(view, before))
        {
            NoteChange(before, view);
        }

        CheckReclaim(view);
        After(hasWorked ? DiskDelayUs() : _profile.ArchiveUs, Archive);
    }

    private bool RunArchiver()
    {
        if (_world.Plan.PowerLossInterval > 0 && _world.Chance(40))
        {
            _disk.PowerLossAt = _disk.Operations + _world.Random.Next(1, 20);
        }

        _archiveRecord.BeginRun(_brokerStore.IsFull || CapacityBytes is not null);
        bool hasWorked = false;
        try
        {
            ArchiveJob job = Runtime.Storage.Archiving;
            job.Run(NowMs);
            hasWorked = job.IntervalMs == 0;
        }
        catch (FileAccessException)
        {
            _world.Tally.Add("locked manifests and checkpoints");
        }

        _archiveRecord.EndRun(Archiver.Removable);
        _disk.PowerLossAt = null;
        return hasWorked;
    }

    private void NoteChange(ArchiveView before, ArchiveView view)
    {
        _world.Tally.Add("archive files written", view.Files.Except(before.Files).Count());
        _world.Tally.Add("archive files deleted", before.Files.Except(view.Files).Count());
        Check.That(
            _checker.IsForked || MayHaveGap || view.Gaps.IsEmpty,
            $"{Name} reports a gap in its archive: {string.Join(", ", view.Gaps)}");
        _world.Trace.Mix(view.Through.Value);
        _world.Trace.Line(Name, $"archive through {view.Through}: {string.Join(", ", view.Files.Select(file => file.Listed))}");
        if (_world.Chance(20))
        {
            TryReadEverything();
        }
    }

    private void CheckReclaim(ArchiveView view)
    {
        LogIndex reclaimedAt =
            _world.Mutant == Mutant.ReclaimReportedEarly ? Broker.ReclaimRequestedAt : Archiver.Status.ReclaimedAt;
        if (reclaimedAt > _reclaimedAt && !_checker.IsForked)
        {
            _reclaimedAt = reclaimedAt;
            _world.Tally.Add("reclaims completed");
            _archiveRecord.CheckReclaimed(reclaimedAt, view, _disk, _checker.Topics);
        }
    }

    /// <summary>Returns false if the read found the injected corruption.</summary>
    private bool TryRead(Action read)
    {
        try
        {
            read();
            return true;
        }
        catch (ArchiveCorruptException exception)
        {
            Check.That(
                HasCorruptArchive || MayHaveGap || (_archiveRecord.MayLackFiles && Archiver.Status.LacksRange)
                    || (_isDamaged && Log.HasSuspects) || View.Through < _refetchesThrough
                    || (View.NeedsAudit && Broker.AppliedIndex < View.Marks.OmittedAt)
                    || (!Broker.HasArchive && View.Through < Log.PreviousIndex),
                $"{Name} cannot read its archive: {exception.Message}");
            _world.Tally.Add("reads that found a corrupt archive");
            return false;
        }
    }

    /// <summary>The archiver has its own thread, so anything can happen between two blocks, including a crash.</summary>
    private void Interleave(int life)
    {
        for (int ticks = _world.Chance(100) ? _world.Random.Next(1, 20) : 0; ticks > 0 && life == Life; ticks--)
        {
            _world.RunTick();
        }

        if (life != Life)
        {
            throw new OperationCanceledException();
        }
    }

    ArchivePage? IPeers.FetchArchive(NodeId peer, CopyRequest request, ReplicaStatus status)
    {
        Interleave(Life);
        if (IsFetchBlocked || Calls.Connect(this, peer)?.Serve(ArchivePage.EncodeRequest(request)) is not { } body
            || ArchivePage.Decode(body) is not { } page)
        {
            return null;
        }

        _world.Tally.Add("archive blocks fetched", page.Blocks.Count);
        return _world.Mutant switch
        {
            Mutant.FetchedBlockDropped => page with { Blocks = [.. page.Blocks.SkipLast(1)] },
            Mutant.OmissionsNotReported => page with { OmittedAt = LogIndex.Zero },
            _ => page,
        };
    }

    private byte[]? Serve(byte[] request)
    {
        byte[]? body = null;
        TryServe(() =>
        {
            using var page = new MemoryStream();
            if (ArchivePage.TryServe(Broker, View, ArchivePage.DecodeRequest(request)!, _profile.ArchivePageBytes, page))
            {
                body = page.ToArray();
            }
        });
        if (body is not null && _world.Chance(_world.Plan.DamagePerMille))
        {
            body[_world.Random.Next(body.Length)] ^= (byte)(1 << _world.Random.Next(8));
        }

        return body;
    }
}
