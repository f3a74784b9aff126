using Wiber.Node.Background;
using Wiber.Node.Storage.Archive;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Background;

public sealed class CacheExpiryJobTests
{
    [Fact]
    public void A_decoded_block_stays_cached_for_a_whole_period()
    {
        var script = new ArchiveScript("transfer");
        ArchivingNode node = script.Start();
        script.Run(node);
        var cache = new BlockCache();
        var block = new BlockLocation(node.Archive.View.Files[^1], 0);
        IReadOnlyList<ArchivedEntry> entries = cache.Read(block);
        var job = new CacheExpiryJob(cache.Expire);

        for (long nowMs = 0; nowMs <= 60_000; nowMs += 1_000)
        {
            Assert.Same(entries, cache.Read(block));
            Assert.Empty(job.Run(nowMs));
        }

        Assert.NotSame(entries, cache.Read(block));
    }
}
