using System.Buffers.Binary;
using System.Text;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Storage;
using static Wiber.UnitTests.Storage.StoreFixture;

namespace Wiber.UnitTests.Storage;

// Goal: a node never starts on a folder that is not its own, or that this build cannot read.
// Method: open a folder with other options, or with files of another version, missing, or damaged, and read the message.
public sealed class IdentityTests
{
    private readonly SimulatedDisk _disk = new();

    public IdentityTests() => LogStore.Open(_disk, Options).Dispose();

    [Fact]
    public void A_folder_of_another_cluster_node_or_group_is_refused_with_both_values()
    {
        AssertRefused(Options with { ClusterName = "other" }, "disk/identity", "cluster \"test\"", "cluster \"other\"");
        AssertRefused(Options with { NodeId = new NodeId("n2") }, "disk/identity", "node \"n1\"", "node \"n2\"");
        AssertRefused(Options with { Group = 8 }, "disk/identity", "group \"7\"", "group \"8\"");
    }

    [Fact]
    public void A_folder_keeps_the_number_it_was_made_with()
    {
        using LogStore reopened = LogStore.Open(_disk, Options with { NewDisk = 5 });
        Assert.Equal(Options.NewDisk, reopened.Recovered.Disk);
        using LogStore other = LogStore.Open(new SimulatedDisk(), Options with { NewDisk = 5 });
        Assert.Equal(5ul, other.Recovered.Disk);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void An_older_or_newer_format_is_refused_with_both_versions(int version)
    {
        string text = Encoding.UTF8.GetString(_disk.ReadAll("identity"));
        string other = text.Replace("wiber-identity 2 ", $"wiber-identity {version} ", StringComparison.Ordinal);
        _disk.WriteAll("identity", Encoding.UTF8.GetBytes(other));
        AssertRefused(Options, "disk/identity", $"format version {version}", "supported: version 2");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_segment_of_another_format_is_refused_with_both_versions(byte version)
    {
        string path = StorageLayout.SegmentPath(new LogIndex(1));
        byte[] content = _disk.ReadAll(path);
        content[8] = version;
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(60), Crc32C.Compute(content.AsSpan(0, 60)));
        _disk.WriteAll(path, content);
        AssertRefused(Options, "00000000000000000001.log", $"format version {version}", "supported: version 2");
    }

    [Theory]
    [InlineData("vote", VoteFile.SlotBytes, VoteFile.SlotDistanceBytes)]
    [InlineData("members", MembersFile.SlotBytes, MembersFile.SlotBytes)]
    public void A_vote_or_members_of_another_format_are_refused_with_both_versions(string path, int slotBytes, int distance)
    {
        byte[] content = _disk.ReadAll(path);
        foreach (int slot in new[] { 0, distance })
        {
            Span<byte> bytes = content.AsSpan(slot, slotBytes);
            bytes[8] = 1;
            BinaryPrimitives.WriteUInt32LittleEndian(bytes[^4..], Crc32C.Compute(bytes[..^4]));
        }

        _disk.WriteAll(path, content);
        AssertRefused(Options, $"disk/{path}", "format version 1", "supported: version 2");
    }

    [Fact]
    public void A_bit_flipped_in_any_byte_is_refused()
    {
        int length = _disk.ReadAll("identity").Length;
        for (int position = 0; position < length; position++)
        {
            SimulatedDisk damaged = _disk.Copy();
            damaged.Flip("identity", position, 2);
            StorageException e = Assert.Throws<StorageException>(() => LogStore.Open(damaged, Options));
            Assert.True(e.IsCorruption);
            Assert.Contains("disk/identity", e.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_folder_that_lost_its_identity_its_vote_or_its_log_is_refused()
    {
        using (LogStore store = LogStore.Open(_disk, Options))
        {
            store.Persist([InTerm(1, new LogBuilder().AppendMany(2, 10))]);
        }

        foreach (string path in new[] { "identity", "vote", "members", StorageLayout.SegmentPath(new LogIndex(1)) })
        {
            SimulatedDisk damaged = _disk.Copy();
            damaged.Delete(path);
            Assert.True(Assert.Throws<StorageException>(() => LogStore.Open(damaged, Options)).IsCorruption);
        }
    }

    [Fact]
    public void A_term_lower_than_that_of_the_last_entry_is_refused()
    {
        byte[] blankVote = _disk.ReadAll("vote");
        using (LogStore store = LogStore.Open(_disk, Options))
        {
            store.Persist([InTerm(6, new LogBuilder().AppendMany(1, 10, term: 6))]);
        }

        _disk.WriteAll("vote", blankVote);
        AssertRefused(Options, "disk/vote", "term 0", "term 6");
    }

    [Fact]
    public void A_segment_version_is_corrupt_only_if_the_checksum_does_not_cover_it()
    {
        string path = StorageLayout.SegmentPath(new LogIndex(1));
        _disk.Flip(path, 8, 1);
        Assert.True(Assert.Throws<StorageException>(() => LogStore.Open(_disk, Options)).IsCorruption);

        byte[] newer = _disk.ReadAll(path);
        BinaryPrimitives.WriteUInt32LittleEndian(newer.AsSpan(60), Crc32C.Compute(newer.AsSpan(0, 60)));
        _disk.WriteAll(path, newer);
        Assert.False(Assert.Throws<StorageException>(() => LogStore.Open(_disk, Options)).IsCorruption);
    }

    [Fact]
    public void An_older_copy_of_the_members_is_refused()
    {
        byte[] older = _disk.ReadAll("members");
        using (LogStore store = LogStore.Open(_disk, Options))
        {
            var log = new LogBuilder();
            store.Persist([InTerm(1, [log.AppendMembership(1, "n1"), .. log.AppendMany(10, 200)])]);
            store.RemovePrefix(log.Last);
        }

        _disk.WriteAll("members", older);
        AssertRefused(Options, "disk/members", "older copy");
    }

    private void AssertRefused(LogStoreOptions options, params string[] parts)
    {
        StorageException e = Assert.Throws<StorageException>(() => LogStore.Open(_disk, options));
        Assert.All(parts, part => Assert.Contains(part, e.Message, StringComparison.Ordinal));
    }
}
