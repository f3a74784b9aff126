using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Testing;
using Wiber.UnitTests.Storage;
using static Wiber.UnitTests.Storage.StoreFixture;

namespace Wiber.UnitTests.Background;

/// <summary>Another program changes the files of an open log.</summary>
public sealed class ScrubJobTests : IDisposable
{
    private readonly OwnedDisk _disk = OwnedDisk.Claim(new PhysicalDisk(Directory.CreateTempSubdirectory("wiber-scrub-").FullName), 1);
    private readonly LogBuilder _entries = new();
    private readonly LogStore _log;
    private readonly ArchiveStore _archive;
    private readonly ScrubJob _job;

    public ScrubJobTests()
    {
        _log = LogStore.Open(_disk, Options with { NewDisk = 70 });
        _log.Persist([InTerm(1, _entries.AppendMany(4, 201))]);
        _archive = ArchiveStore.Open(_disk);
        _archive.Update([], default);
        RestoredMark.Create(_disk, new LogIndex(1));
        var repairs = new RepairHistory(_disk, () => 0);
        _job = new ScrubJob(_disk, _log, _archive, _ => { }, repairs, NullLogger.Instance);
    }

    public void Dispose()
    {
        _archive.Dispose();
        _log.Dispose();
        _disk.Dispose();
        Directory.Delete(_disk.Root, recursive: true);
    }

    [UnixFact("Windows locks open files")]
    public void Deleted_and_replaced_files_are_rewritten_and_receive_the_later_writes()
    {
        Dictionary<string, byte[]> files = Directory.GetFiles(_disk.Root, "*", SearchOption.AllDirectories)
            .Where(path => !path.EndsWith(StorageLayout.Owner, StringComparison.Ordinal)).ToDictionary(path => path, File.ReadAllBytes);
        foreach (bool replaces in (bool[])[false, true])
        {
            foreach (string path in files.Keys)
            {
                File.Delete(path);
                if (replaces)
                {
                    File.WriteAllText(path, "other");
                }
            }

            _job.Run(0);

            Assert.All(files, file => Assert.Equal(file.Value, File.ReadAllBytes(file.Key)));
        }

        _log.Persist([InTerm(2, _entries.AppendMany(1, 10, term: 2))]);
        using LogStore reopened = LogStore.Open(_disk, Options);
        AssertHolds(reopened, _entries.Entries);
    }

    [UnixFact("Windows locks open files")]
    public void The_segment_of_another_cluster_is_kept_when_the_own_one_is_restored()
    {
        Segment segment = _log.Spans.First().Segment;
        byte[] own = File.ReadAllBytes(segment.FullName);
        byte[] foreign = [.. segment.Header.ToBytes(), .. new LogBuilder().Append(50).Record.Span];
        foreach (byte[] replacement in (byte[][])[own[..500], foreign])
        {
            File.Delete(segment.FullName);
            File.WriteAllBytes(segment.FullName, replacement);
            _job.Run(0);
            Assert.Equal(own, File.ReadAllBytes(segment.FullName));
        }

        Assert.Equal(foreign, File.ReadAllBytes(Assert.Single(Directory.GetFiles(Path.Combine(_disk.Root, ForeignFiles.Folder)))));
    }

    [UnixFact("Windows locks open files")]
    public void A_deleted_commit_mark_is_rewritten_and_receives_the_later_writes()
    {
        _log.Persist([Batch(_entries.AppendMembership(1, "n1", "n2", "n3"))]);
        _disk.Delete(StorageLayout.CommitMark);

        _job.Run(0);
        Assert.Equal(_entries.Last, CommitMark.Read(_disk, null));

        _log.Persist([Batch(_entries.Append(10))]);
        Assert.Equal(_entries.Last, CommitMark.Read(_disk, null));
    }

    [Fact]
    public void A_flipped_bit_anywhere_in_the_log_is_found_in_small_steps_and_patched_while_the_log_is_open()
    {
        foreach (SegmentSpan span in _log.Spans)
        {
            for (long position = 0; position < span.End; position += 5)
            {
                Flip(span.Segment.File, position);
                ScrubEachEntry();
                LogGap gap = Assert.IsType<LogGap>(_log.FindGap());
                _log.Patch(gap, [.. _entries.Entries.Where(entry => entry.Index > gap.After.Index && entry.Index <= gap.Through)]);

                Assert.True(gap.Through - gap.After.Index <= 1);
                Assert.Null(_log.FindGap());
            }
        }

        _log.Persist([InTerm(2, _entries.AppendMany(1, 10, term: 2))]);
        using LogStore reopened = LogStore.Open(_disk, Options);
        AssertHolds(reopened, _entries.Entries);
    }

    [UnixFact("Windows locks open files")]
    public void A_deleted_log_folder_is_corruption()
    {
        Directory.Delete(Path.Combine(_disk.Root, "log"), recursive: true);

        Assert.True(Assert.Throws<StorageException>(() => _job.Run(0)).IsCorruption);
    }

    private static void Flip(IDiskFile file, long position)
    {
        byte[] value = new byte[1];
        file.Read(value, position);
        value[0] ^= 1;
        file.Write([value], position);
    }

    private void ScrubEachEntry() => Assert.Empty(_entries.Entries.SelectMany(_ => _log.Scrub(bytes: 1)));
}
