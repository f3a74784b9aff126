using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Backups;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;
using Wiber.UnitTests.Broker.Archiving;
using Wiber.UnitTests.Broker.Reading;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Background.Salvaging;

/// <summary>
/// Goal: after a salvage and a restore, every message is either unchanged or listed as lost. Method: corrupts copies of a
/// <see cref="SalvageSample"/>, and compares the restored broker with the original.
/// </summary>
public sealed class SalvageTests(SalvageSample sample) : IClassFixture<SalvageSample>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-salvage-").FullName;
    private readonly Dictionary<string, byte[]> _files = sample.Files.ToDictionary(file => file.Key, file => file.Value.ToArray());

    private string ArchivePath => sample.FirstFile.Listed.Path;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_corrupt_block_loses_only_its_messages_even_without_manifest_and_state_store()
    {
        _files[ArchivePath][0] ^= 1;
        _files[StorageLayout.Broker][5_000] ^= 1;
        _files.Remove(ArchiveManifest.Path);

        Assert.Equal("plain 0-39", await SalvageAsync());
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(3, "table 1-19")]
    [InlineData(4, "plain 0-39")]
    public async Task A_corrupt_row_of_an_index_loses_only_its_block(int rowFromEnd, string expected)
    {
        _files[ArchivePath][^(rowFromEnd * ArchiveBlock.Bytes)] ^= 1;

        Assert.Equal(expected, await SalvageAsync());
    }

    [Fact]
    public async Task The_losses_of_a_missing_file_are_exact_and_can_be_published_again()
    {
        _files.Remove(ArchivePath);

        string lost = await SalvageAsync(then: (broker, apply) =>
        {
            var log = new TestLog();
            Assert.Equal([false, true], apply(log.AppendMessages("plain", new("lost", "id-5"), new("kept", "id-25"))).Duplicates());
            apply(log.AppendMessages("table", new TestMessage("new", Key: "key-5")));
            apply(log.AppendCommand(new Reclaim()));
            Assert.Equal(
                [21, 23, 25, 27, 29, 31, 33, 35, 37, 38, 39, 40], EveryRead.Forward(broker, "table").Select(each => each.Offset));
        });

        Assert.Equal("plain 0-39, table 1-19, ledger 0-19", lost);
    }

    [Fact]
    public async Task The_log_replaces_a_missing_file_if_it_still_has_the_entries()
    {
        _files.Remove(ArchivePath);
        _files[StorageLayout.SegmentPath(new LogIndex(1))] =
            [.. new byte[SegmentHeader.Bytes], .. Enumerable.Range(0, sample.Log.Count).SelectMany(i => sample.Log[i].Record.ToArray())];

        Assert.Equal("", await SalvageAsync());
    }

    [Theory]
    [InlineData("plain 50-51", "plain 25.")]
    [InlineData("plain 50-55", "plain 25.", "plain 27.")]
    [InlineData("ledger 21-22", "ledger 22.")] // Offset 20 is aborted, so it is unknown where the log starts.
    [InlineData("plain 74-, table 37-, ledger 35-", "plain 37.")]
    [InlineData("plain 80-, table 39-, ledger 35-", "table 39.")]
    public async Task Corrupt_log_records_never_shift_an_offset(string expected, params string[] payloads)
    {
        Array.ForEach(payloads, CorruptHeaderOf);

        Assert.Equal(expected, await SalvageAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_intact_node_that_may_have_peers_reports_an_unknown_loss(bool hasMembersFile)
    {
        _files.Remove(StorageLayout.Members);
        if (hasMembersFile)
        {
            _files[StorageLayout.Members] = SalvageSample.EncodeMembers(3);
        }

        Assert.Equal("plain 80-, table 40-, ledger 35-", await SalvageAsync());
    }

    [Fact]
    public async Task A_missing_last_segment_is_an_unknown_loss()
    {
        _files.Remove(_files.Keys.Where(name => name.EndsWith(".log", StringComparison.Ordinal)).Max(StringComparer.Ordinal)!);

        Assert.Matches(@"^plain \d+-, table \d+-, ledger 35-$", await SalvageAsync());
    }

    [Fact]
    public async Task A_backup_survives_a_corrupt_frame_header_block_and_record()
    {
        byte[] backup = _files[SalvageSample.Backup];
        backup.AsSpan(backup.AsSpan().IndexOf(_files[ArchivePath]) - BackupFrameHeader.Bytes, 100).Clear();
        CorruptHeaderOf("table 25.");

        Assert.Equal("plain 0-39, table 25-25", await SalvageAsync(SalvageSample.Backup));
    }

    [Fact]
    public async Task Without_any_state_the_salvage_fails_and_leaves_no_files()
    {
        _files.Remove(StorageLayout.Broker);
        _files[StorageLayout.Checkpoint][5_000] ^= 1;

        await Assert.ThrowsAsync<BackupException>(() => SalvageAsync());

        Assert.Single(Directory.GetFileSystemEntries(_folder));
    }

    private void CorruptHeaderOf(string payload)
    {
        LogEntry entry = Enumerable.Range(0, sample.Log.Count).Select(i => sample.Log[i])
            .Single(each => each.Body.Span.IndexOf(Encoding.UTF8.GetBytes(payload)) >= 0);
        foreach (byte[] file in _files.Values)
        {
            if (file.AsSpan().IndexOf(entry.Record.Span[..48]) is >= 0 and var position)
            {
                file[position] ^= 1;
            }
        }
    }

    private async Task<string> SalvageAsync(string from = "", Action<MessageBroker, Func<LogEntry, ApplyOutcome>>? then = null)
    {
        string source = Path.Combine(_folder, "source");
        foreach ((string name, byte[] bytes) in _files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(source, name))!);
            await File.WriteAllBytesAsync(Path.Combine(source, name), bytes);
        }

        var backup = new BackupFile(Path.Combine(_folder, "salvaged"));
        IReadOnlyList<LostOffsets> lost = (await OfflineSalvage.WriteAsync(Path.Combine(source, from), backup)).Manifest.Lost!;
        Assert.Equal(_files.Count, Directory.GetFiles(source, "*", SearchOption.AllDirectories).Length);
        Assert.All(_files, file => Assert.True(File.ReadAllBytes(Path.Combine(source, file.Key)).SequenceEqual(file.Value)));

        var disk = new PhysicalDisk(Path.Combine(_folder, "restored"));
        LogStoreOptions options = StoreFixture.Options with { ClusterName = "wiber", NodeId = new NodeId("n1"), Group = 1 };
        await new Restoration(backup, options, disk.Root).RunAsync(CancellationToken.None);
        using LogStore log = LogStore.Open(disk, options);
        using ArchiveStore archive = ArchiveStore.Open(disk);
        using SqliteBrokerStore store = SqliteBrokerStore.Open(
            Path.Combine(disk.Root, StorageLayout.Broker), SalvageSample.Identity, log.LastIndex, NullLogger.Instance);
        var broker = new MessageBroker(store, new StoreLogReader(log, archive));
        Assert.All(sample.Broker.ListTopics(), topic => Compare(broker, topic, [.. lost.Where(each => each.Topic == topic.Name)]));
        EveryRead.Of(broker, seed: 1);
        then?.Invoke(broker, template =>
        {
            LogEntry last = log.Read(log.LastIndex, log.LastIndex, 1)[0];
            Proposal proposal = Proposal.Of(template.Kind, template.Body.Span);
            proposal.Time = last.Header.Time;
            LogEntry entry = LogEntry.Seal(proposal, last.Index.Next, last.Term, options.Group, last.Header.Checksum);
            log.Persist([StoreFixture.InTerm(last.Term.Value, entry)]);
            return broker.Apply(entry);
        });
        return string.Join(", ", lost.Select(range => $"{range.Topic} {range.FirstOffset}-{range.LastOffset}"));
    }

    private void Compare(MessageBroker restored, TopicMetadata topic, LostOffsets[] lost)
    {
        List<StoredMessage> expected = EveryRead.Forward(sample.Broker, topic.Name);
        foreach (LostOffsets range in lost)
        {
            int count =
                expected.RemoveAll(each => each.Offset >= range.FirstOffset && each.Offset <= (range.LastOffset ?? long.MaxValue));
            Assert.Equal(count, range.Messages ?? count);
        }

        Assert.Equal(expected.Select(ModelMessage.Describe), EveryRead.Forward(restored, topic.Name).Select(ModelMessage.Describe));
        PartitionMetadata partition = restored.FindTopic(topic.Name)!.Partitions[0];
        Assert.Equal(expected.Count, partition.MessageCount);
        JobScan scan = restored.ScanJobs("queue", new TopicBacklog(topic.Name, topic.Number, [0], 0), 1_000)!;
        Assert.Equal((expected.Count, partition.EndOffset), (scan.JobCount, scan.Ranges[0].To));
    }
}
