using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;
using Wiber.Protocol.Messages;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Storage;

public sealed class ArchiveIndexTests
{
    [Theory]
    [InlineData(1_024)]
    [InlineData(9_000)]
    public void An_index_of_several_writes_and_reads_is_complete(int count)
    {
        var node = new ArchivingNode();
        var index = new LogIndex(1);
        byte[] stored = [7];
        ArchiveBlock[] blocks =
        [
            .. Enumerable.Range(1, count).Select(
                topic => new ArchiveBlock(new ArchivedPartition(topic, 0), index, index, 0, 1, 1, 1, 1, Crc32C.Compute(stored))),
        ];
        ListedFile listed = default(ListedFile) with { Id = 1, Through = index };
        using var writer = new ArchiveWriter(node.Disk, listed, node.Archive.Space, SpacePurpose.Rewrite, () => { }, _ => { });

        Array.ForEach(blocks, block => writer.Add(block, stored));

        Assert.Equal(blocks, writer.Complete()!.Blocks.ToArray());
    }
}
