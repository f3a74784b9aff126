using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker.Compaction;

/// <summary>Compares a bitmap of several chunks with a sorted set.</summary>
public sealed class LiveOffsetsTests
{
    [Fact]
    public void Lookups_agree_with_a_set_while_blocks_are_added_and_dropped()
    {
        var random = new Random(1);
        var live = new LiveOffsets();
        var expected = new SortedSet<long>();
        long end = 0;
        for (int round = 0; round < 20; round++)
        {
            for (int message = 0; message < 1_500; message++)
            {
                end += random.Next(1, 2 * LiveBlock.Offsets);
                live.Add(new KeyPlace(0, end, 10));
                expected.Add(end);
            }

            long from = random.NextInt64(end);
            long to = round % 4 == 0 ? end + 1 : random.NextInt64(from, end);
            long removed = live.Remove(from, to, block => block.Visible, _ => { });

            Assert.Equal(expected.RemoveWhere(offset => offset >= from && offset < to), removed);
            Assert.Equal(expected.Count, live.Measure(0, end + 1).Count);
            for (int probe = 0; probe < 100; probe++)
            {
                long offset = random.NextInt64(end + 200);
                Assert.Equal(expected.GetViewBetween(offset, long.MaxValue).Cast<long?>().FirstOrDefault(), live.FindNext(offset));
            }
        }
    }
}
