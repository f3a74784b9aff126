using Wiber.Node.Jobs;
using Wiber.Node.Storage.Archive;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Jobs;

public sealed class MemoryTrimJobTests
{
    [Theory]
    [InlineData(10_000, new[] { 30, 60, 90, 120, 150 })]
    [InlineData(100_000, new[] { 30, 130 })]
    public void A_larger_heap_is_collected_less_often(long heapKiB, int[] expectedSeconds)
    {
        int second = 0;
        List<int> collections = [];
        List<int> trims = [];
        var job = new MemoryTrimJob(new BlockCache(), () => trims.Add(second), () =>
        {
            collections.Add(second);
            return heapKiB * 1024;
        });

        for (; second <= 150; second++)
        {
            Assert.Empty(job.Run(second * 1_000L));
        }

        Assert.Equal(expectedSeconds, collections);
        Assert.Equal(expectedSeconds, trims);
    }

    [Fact]
    public void Decoded_blocks_stay_cached_until_the_next_trim()
    {
        var script = new ArchiveScript("transfer");
        ArchivingNode node = script.Start();
        script.Run(node);
        BlockCache cache = node.Archive.View.Cache;
        var block = new BlockLocation(node.Archive.View.Files[^1], 0);
        IReadOnlyList<ArchivedEntry> entries = cache.Read(block);
        var job = new MemoryTrimJob(cache, () => { }, () => 0);

        Assert.Empty(job.Run(0));
        Assert.Same(entries, cache.Read(block));

        Assert.Empty(job.Run(30_000));
        Assert.NotSame(entries, cache.Read(block));
    }
}
