using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;
using Wiber.Simulation.Storage;
using Wiber.UnitTests.Storage;
using static Wiber.UnitTests.Storage.StoreFixture;

namespace Wiber.UnitTests.Background.Recovery;

/// <summary>The node n1 repairs its closed folder. Its peers n2 and n3 serve the same log, and have no leader.</summary>
public sealed class FolderRecoveryTests : IDisposable
{
    private static readonly LogStoreOptions Own = Options with { Group = PeerProtocol.Group, NewDisk = 70, RepairsFromPeers = true };
    private static readonly HardState Vote = new(new Term(3), new NodeId("n2", 71));

    private readonly LogBuilder _entries = new(PeerProtocol.Group);
    private readonly SimulatedDisk _intact = new();
    private readonly SimulatedDisk _peerDisk;
    private readonly Membership _members;
    private LogStore _peer;
    private string[] _reachable = ["n2", "n3"];

    public FolderRecoveryTests()
    {
        using (LogStore log = LogStore.Open(_intact, Own))
        {
            log.Persist([InTerm(1, _entries.AppendMembership(1, "n1", "n2", "n3"))]);
            for (int write = 0; write < 11; write++)
            {
                log.Persist([Batch(_entries.AppendMany(1 + (write % 3), 99)) with { HardState = Vote }]);
            }
        }

        _members = Membership.Of(_entries[1]);
        _peerDisk = _intact.Copy();
        _peer = LogStore.Open(_peerDisk, Own);
    }

    private string[] Segments => [.. SegmentNames(_intact).Select(name => $"log/{name}")];

    public void Dispose() => _peer.Dispose();

    [Theory]
    [InlineData(0)]
    [InlineData(12)]
    public void Any_loss_in_the_log_is_repaired_and_the_vote_stays(ulong removedByPeers)
    {
        _peer.RemovePrefix(new LogIndex(removedByPeers));
        foreach (SimulatedDisk disk in DamagedCopies(step: 52))
        {
            Assert.IsType<RecoveryAction.Serve>(Recover(disk));
            AssertRepaired(disk);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(12)]
    public void A_repair_survives_a_power_loss_at_every_step(ulong removedByPeers)
    {
        _peer.RemovePrefix(new LogIndex(removedByPeers));
        foreach (SimulatedDisk damaged in DamagedCopies(step: 700))
        {
            for (int operation = 1; damaged.Copy() is var disk; operation++)
            {
                disk.PowerLossAt = operation;
                if (Record.Exception(() => Recover(disk)) is not { } interruption)
                {
                    break;
                }

                Assert.IsType<PowerLossException>(interruption);
                disk.RestartMachine(Survival.Sectors(new Random(operation)));
                Assert.IsType<RecoveryAction.Serve>(Recover(disk));
                AssertRepaired(disk);
            }
        }
    }

    [Fact]
    public void A_single_node_that_has_lost_its_only_membership_entry_keeps_its_log()
    {
        SimulatedDisk disk = _intact.Copy();
        disk.Flip(Segments[0], 135, 1);
        var alone = new RecoveryParts(disk, Own, (_, _) => [], new RepairHistory(disk, () => 0), NullLogger.Instance);

        Assert.Throws<RecoveryStoppedException>(() => new FolderRecovery(alone, default).Step(0));
    }

    [Fact]
    public void A_node_without_its_identity_still_vouches_for_its_log()
    {
        _intact.Delete(StorageLayout.Identity);

        PeerLog report = new FolderInspection(_intact, Own, default).Report;

        Assert.Equal((_members.Voters[0], _entries.Last), (report.Id, report.Possible.Index));
        Assert.Equal(LogLink.Start, report.Start?.Link);
    }

    [Fact]
    public void A_recovering_node_reports_its_commit_with_the_term_so_that_it_limits_votes()
    {
        LogLink applied = _entries.LinkTo(9);

        Assert.Equal(LogEnd.Of(applied), new FolderInspection(_intact, Own, applied.Index).Report.Committed);
    }

    [Fact]
    public void A_torn_commit_mark_still_proves_that_the_last_write_was_synced()
    {
        _intact.Flip(StorageLayout.CommitMark, 30, 1);
        _intact.Flip(Segments[^1], _peer.Segments[^1].Bytes - 20, 1);

        Assert.Equal(_entries.Last, new FolderInspection(_intact, Own, default).Report.Synced.Index);
    }

    /// <summary>The torn mark and the corrupt header leave no checksum of the last entry, so the node fetches the peers' entry.</summary>
    [Theory]
    [InlineData(1, typeof(RecoveryAction.Patch))]
    [InlineData(2, typeof(RecoveryAction.Cut))]
    public void A_corrupt_last_entry_that_a_later_leader_has_replaced_needs_no_rebuild(int replaced, Type repair)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-recovery-");
        try
        {
            var disk = new PhysicalDisk(folder.FullName);
            _entries.AppendMany(2, 99, term: 3);
            List<LogEntry> own = [.. _entries.Entries];
            (string segment, long end) = WriteLog(disk, own);
            Corrupt(disk, segment, end - own[^1].Record.Length + 10);
            Corrupt(disk, StorageLayout.CommitMark, 30);
            _entries.TruncateFrom((ulong)(own.Count - replaced + 1));
            _entries.AppendMany(replaced, 40, term: 4);
            _peer.Persist([InTerm(4, [.. _entries.Entries.Skip((int)_peer.LastIndex.Value)])]);
            _peer.Dispose();
            _peer = LogStore.Open(_peerDisk, Own);
            FolderRecovery recovery = Start(disk, default);

            Assert.IsType(repair, recovery.Step(0));
            Assert.IsType<RecoveryAction.Serve>(recovery.Step(1));

            using LogStore log = LogStore.Open(disk, Own);
            AssertHolds(log, replaced == 1 ? _entries.Entries : own[..^1]);
            Assert.Equal(replaced == 1 ? new HardState(new Term(4), null) : Vote, log.Recovered.State.HardState);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void A_waiting_node_notices_at_its_next_step_that_a_file_is_back()
    {
        byte[] identity = _intact.ReadAll(StorageLayout.Identity);
        _intact.Delete(StorageLayout.Identity);
        FolderRecovery recovery = Start(_intact, default);
        Assert.IsType<RecoveryAction.Wait>(recovery.Step(0));

        _intact.WriteAll(StorageLayout.Identity, identity);

        Assert.IsType<RecoveryAction.Serve>(recovery.Step(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_graceful_stop_proves_where_the_log_ended_until_the_next_start(bool restarts)
    {
        using (LogStore log = LogStore.Open(_intact, Own))
        {
            log.Finish();
        }

        _intact.RestartMachine(Survival.Everything);
        if (restarts)
        {
            LogStore.Open(_intact, Own).Dispose();
            _intact.RestartMachine(Survival.Nothing);
        }

        _intact.WriteAll(Segments[^1], _intact.ReadAll(Segments[^1])[..SegmentHeader.Bytes]);

        Assert.Equal(restarts ? LogIndex.MaxValue : _entries.Last, new FolderInspection(_intact, Own, default).Report.Possible.Index);
    }

    [Fact]
    public void A_log_that_starts_before_its_first_membership_still_has_a_start()
    {
        var disk = new SimulatedDisk();
        var start = new LogReset(_entries.LinkTo(4), new PlacedMembership(LogIndex.Zero, Membership.Unknown));
        using (LogStore log = LogStore.Open(disk, Own))
        {
            log.Persist([InTerm(1) with { Reset = start }]);
        }

        Assert.Equal(start, new FolderInspection(disk, Own, default).Report.Start);
    }

    [Fact]
    public void Without_an_intact_copy_the_log_stays_unchanged()
    {
        SimulatedDisk disk = _intact.Copy();
        disk.Flip(Segments[1], 150, 1);
        _peerDisk.Flip(Segments[1], 150, 1);
        byte[][] before = [.. Segments.Select(disk.ReadAll)];

        Assert.Contains("--salvage", Assert.IsType<RecoveryAction.Wait>(Recover(disk)).Reason);
        Assert.Equal(before, Segments.Select(disk.ReadAll));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_corrupt_last_write_is_cut_only_after_all_peers_lack_it_or_an_operator_accepts_that(bool accepts)
    {
        SimulatedDisk disk = _intact.Copy();
        using (LogStore log = LogStore.Open(disk, Own))
        {
            log.Persist([Batch(_entries.Append(2_000))]);
        }

        disk.Flip(StorageLayout.SegmentPath(_entries.Last), 200, 1);
        _entries.TruncateFrom(_entries.Last.Value);
        _reachable = ["n2"];
        Assert.Equal(_entries.Last, Assert.IsType<RecoveryAction.Wait>(Recover(disk)).Loss);

        _reachable = accepts ? ["n2"] : ["n2", "n3"];
        disk.WriteAll($"accept-loss-{(accepts ? _entries.Last : LogIndex.Zero)}", []);
        Assert.IsType<RecoveryAction.Serve>(Recover(disk));
        Assert.False(disk.Exists($"accept-loss-{_entries.Last}"));
        AssertRepaired(disk);
    }

    [Fact]
    public void A_write_that_looks_torn_is_remembered_and_fetched_if_the_state_has_applied_it()
    {
        SimulatedDisk disk = _intact.Copy();
        disk.Delete(StorageLayout.CommitMark);
        disk.Flip(Segments[^1], _peer.Segments[^1].Bytes - 20, 1);

        LogStore.Open(disk, Own).Dispose();
        Assert.Equal(LogEnd.Of(_entries.LinkTo(_entries.Last.Value)), UncertainEnd.Read(disk));

        Assert.IsType<RecoveryAction.Serve>(Recover(disk, applied: _entries.Last));
        AssertRepaired(disk);
    }

    [Fact]
    public void An_unreadable_sector_is_read_again_before_it_is_overwritten()
    {
        SimulatedDisk disk = _intact.Copy();
        disk.IsUnreadable = (path, _, _) => path == Segments[1];
        FolderRecovery recovery = Start(disk, default);

        Assert.Equal(RecoveryText.Unreadable, recovery.Step(0));
        Assert.Equal(RecoveryText.Unreadable, recovery.Step(RecoveryRule.PatchUnreadableMs - 1));
        Assert.IsType<RecoveryAction.Patch>(recovery.Step(RecoveryRule.PatchUnreadableMs));
        disk.IsUnreadable = null;
        AssertRepaired(disk);
    }

    [Fact]
    public void An_outage_of_any_length_changes_nothing_without_a_healthy_majority()
    {
        SimulatedDisk disk = _intact.Copy();
        disk.IsUnreadable = _peerDisk.IsUnreadable = (path, _, _) => path.StartsWith("log/", StringComparison.Ordinal);

        Assert.IsType<RecoveryAction.Wait>(Recover(disk));
        Assert.Equal(Segments.Select(_intact.ReadAll), Segments.Select(disk.ReadAll));
    }

    [Fact]
    public void A_lost_manifest_is_rebuilt_without_a_leader()
    {
        _intact.WriteAll(ArchiveManifest.Path, [1]);

        Assert.IsType<RecoveryAction.Relist>(Start(_intact, default).Step(0));
        Assert.Equal(_entries.Last, ArchiveManifest.Read(_intact).Marks.OmittedAt);
    }

    [Fact]
    public void A_lost_members_file_costs_no_segment_even_if_the_peers_have_a_shorter_log()
    {
        using (LogStore log = LogStore.Open(_intact, Own))
        {
            log.RemovePrefix(log.Segments[0].Last);
        }

        _peer.RemovePrefix(_peer.Segments[2].Last);
        string[] before = Segments;
        _intact.Delete(StorageLayout.Members);

        Assert.IsType<RecoveryAction.Serve>(Recover(_intact));
        Assert.Equal(before, Segments);
        AssertRepaired(_intact);
    }

    [Fact]
    public void A_repair_keeps_the_segment_of_another_cluster_for_good()
    {
        byte[] foreign = CreateForeignSegment(term: 1);
        _intact.WriteAll(Segments[0], foreign);
        _peer.RemovePrefix(new LogIndex(12));

        Assert.IsType<RecoveryAction.Serve>(Recover(_intact));
        ReplacedFolder.Empty(_intact);

        AssertRepaired(_intact);
        byte[] kept = _intact.ReadAll($"{ForeignFiles.Folder}/{Assert.Single(_intact.List(ForeignFiles.Folder))}");
        Assert.Equal(foreign, kept.Concat(new byte[foreign.Length - kept.Length]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_node_whose_only_segment_is_that_of_another_cluster_stops(ulong term)
    {
        var disk = new SimulatedDisk();
        using (LogStore log = LogStore.Open(disk, Own))
        {
            log.Persist([InTerm(2, _entries[1])]);
        }

        byte[] foreign = CreateForeignSegment(term);
        disk.WriteAll(Segments[0], foreign);

        Assert.Throws<ForeignFolderException>(() => LogStore.Open(disk, Own));
        Assert.Equal(foreign, disk.ReadAll(Segments[0]));
    }

    [Fact]
    public void A_bad_sector_in_the_commit_mark_is_replaced_at_startup()
    {
        SimulatedDisk disk = _intact.Copy();
        disk.Flip(StorageLayout.CommitMark, 0, 1);

        LogStore.Open(new FailingReadsDisk(disk, path => path == StorageLayout.CommitMark) { ReadsBeforeWrites = true }, Own).Dispose();

        disk.RestartMachine(Survival.Nothing);
        Assert.Equal(_entries.Last, CommitMark.Read(disk, null));
    }

    [Fact]
    public void A_failed_write_keeps_a_readable_commit_mark()
    {
        using var mark = new CommitMark(new FailingReadsDisk(_intact, _ => false) { FailsWrites = true }, 70);

        Assert.Throws<StorageException>(() => mark.Resume(LogLink.Start));
        Assert.Equal(_entries.Last, CommitMark.Read(_intact, null));
    }

    [Fact]
    public void A_read_error_omits_no_file_from_a_rebuilt_manifest()
    {
        var file = new ListedFile(1, LogIndex.Zero, new LogIndex(5), ArchiveFile.FooterBytes);
        byte[] footer = new byte[ArchiveFile.FooterBytes];
        ArchiveFile.WriteFooter(footer, 1, file.After, file.Through);
        _intact.WriteAll(file.Path, footer);
        _intact.WriteAll(ArchiveManifest.Path, [1]);
        HashSet<string> failing = [file.Path];
        var disk = new FailingReadsDisk(_intact, failing.Contains);
        FolderRecovery recovery = Start(disk, default);

        Assert.Equal(RecoveryText.Unreadable, recovery.Step(0));
        Assert.ThrowsAny<StorageException>(() => ArchiveRecovery.ReadManifest(disk));
        failing.Clear();

        Assert.IsType<RecoveryAction.Relist>(recovery.Step(1_000));
        Assert.Equal(file, Assert.Single(ArchiveManifest.Read(_intact).Files));
    }

    [Fact]
    public void A_copy_of_a_foreign_segment_needs_space_and_a_rebuild_moves_it()
    {
        (string path, byte[] foreign) = (Segments[0], CreateForeignSegment(term: 1));
        _intact.WriteAll(path, foreign);
        var full = new SpaceLedger(() => default(Volume), () => 1_000_000);

        Assert.Throws<DiskFullException>(() => ForeignFiles.CopyUnlinked(_intact, full, Own.Group, 70));
        CorruptFolder.SetAside(_intact, ForeignFiles.ListUnlinked(_intact, Own.Group, 70));

        Assert.Equal(foreign, _intact.ReadAll($"{ForeignFiles.Folder}/{Assert.Single(_intact.List(ForeignFiles.Folder))}"));
        Assert.False(_intact.Exists($"{CorruptFolder.Name}/{path}"));
    }

    private static (string Segment, long End) WriteLog(IDisk disk, List<LogEntry> entries)
    {
        using LogStore log = LogStore.Open(disk, Own with { SegmentBytes = OneSegment.SegmentBytes });
        log.Persist([Batch(entries) with { HardState = Vote }]);
        return (StorageLayout.SegmentPath(entries[0].Index), log.Segments[^1].Bytes);
    }

    private static void Corrupt(IDisk disk, string path, long position)
    {
        using IDiskFile file = disk.Open(path);
        byte[] stored = new byte[1];
        file.Read(stored, position);
        stored[0] ^= 1;
        file.Write([stored], position);
    }

    private static byte[] CreateForeignSegment(ulong term)
    {
        var disk = new SimulatedDisk();
        var members = new Membership([new Member(new NodeId("n1", 5), MemberRole.Voter, "host", 1, 2)]);
        var first = new LogIndex(1);
        using LogStore log = LogStore.Open(disk, Own with { NewDisk = 5 });
        log.Persist([InTerm(term, LogEntry.Seal(Proposal.Of(EntryKind.Membership, members.Encode()), first, new Term(term), Own.Group, 0))]);
        return disk.ReadAll(StorageLayout.SegmentPath(first));
    }

    private IEnumerable<SimulatedDisk> DamagedCopies(int step)
    {
        SimulatedDisk With(Action<SimulatedDisk> damage)
        {
            SimulatedDisk copy = _intact.Copy();
            damage(copy);
            return copy;
        }

        yield return With(disk => disk.Delete(StorageLayout.Members));
        yield return With(disk => disk.WriteAll(StorageLayout.Restored, [1]));
        yield return With(disk => Array.ForEach(Segments, disk.Delete));
        foreach (string path in Segments)
        {
            byte[] content = _intact.ReadAll(path);
            yield return With(disk => disk.Delete(path));
            for (int at = 0; at < content.Length; at += step)
            {
                yield return With(disk => disk.Flip(path, at, 4));
                yield return With(disk => disk.WriteAll(path, content[..at]));
                yield return With(disk => disk.WriteAll(path, [.. content.Select((value, i) => i >= at && i < at + 400 ? (byte)7 : value)]));
            }
        }
    }

    private void AssertRepaired(SimulatedDisk disk)
    {
        using LogStore log = LogStore.Open(disk, Own);
        Assert.Equal(Vote, log.Recovered.State.HardState);
        Assert.True(log.PreviousIndex <= LogIndex.Max(_peer.PreviousIndex, _peer.Segments[0].Last));
        AssertHolds(log, [.. _entries.Entries.Skip((int)log.PreviousIndex.Value)]);
        AssertMemberships(LogBuilder.MembershipsOf(_entries.Entries, log.PreviousIndex), log);
    }

    private RecoveryAction Recover(SimulatedDisk disk, LogIndex applied = default)
    {
        FolderRecovery recovery = Start(disk, applied);
        RecoveryAction action = recovery.Step(0);
        for (int minute = 1; minute < 6 && action is not (RecoveryAction.Serve or RecoveryAction.Rebuild); minute++)
        {
            action = recovery.Step(minute * 60_000);
        }

        return action;
    }

    private FolderRecovery Start(IDisk disk, LogIndex applied) => new(
        new RecoveryParts(disk, Own, Ask, new RepairHistory(new SimulatedDisk(), () => 0), NullLogger.Instance) { Contacts = () => _members.Members },
        applied);

    private List<PeerLog> Ask(IReadOnlyList<Member> nodes, PeerLogRequest request) =>
    [
        .. nodes.Where(node => _reachable.Contains(node.Id.Value)).Select(node => new PeerLog("test", node.Id, _peer.Recovered.State.Memberships[0])
        {
            Traits = PeerTraits.Electable | PeerTraits.Complete,
            Term = _peer.Recovered.State.HardState.Term,
            End = LogEnd.Of(_peer.Recovered.State.Last),
            Committed = LogEnd.Of(_peer.Recovered.State.Last),
            Start = _peer.FindBase(_peer.PreviousIndex),
            Base = _peer.FindBase(request.At),
            Entries = request.Checksum is { } checksum ? IntactEntries.Read(_peerDisk, Own.Group, request.After, request.At, checksum) : [],
        }),
    ];
}
