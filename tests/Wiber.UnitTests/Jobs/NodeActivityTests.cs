using Wiber.Node.Jobs.Archiving;

namespace Wiber.UnitTests.Jobs;

public sealed class NodeActivityTests
{
    [Theory]
    [InlineData(10_000, 20, false)]
    [InlineData(4_000_000, 4, true)]
    [InlineData(600_000, 2_000, true)]
    public void A_node_is_busy_with_many_bytes_or_with_many_small_operations(long bytes, long operations, bool isBusy)
    {
        var earlier = new NodeActivity(1L << 40, 1L << 30);
        var later = new NodeActivity(earlier.LogBytes + bytes, earlier.Operations + operations);

        Assert.Equal(isBusy, later.IsBusySince(earlier, TimeSpan.FromSeconds(2)));
    }
}
