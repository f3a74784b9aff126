using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.UnitTests.Storage;

public sealed class PositionTableTests
{
    private const uint Entries = 70_000;

    private static readonly LogIndex First = new(5);

    [Fact]
    public void Lookups_and_searches_cross_chunks()
    {
        PositionTable table = Fill();
        LogIndex last = First + (Entries - 1);
        foreach (uint slot in (uint[])[1, 63, 64, 8_191, 8_192, 8_193, 16_384, Entries - 2])
        {
            LogIndex index = First + slot;
            var tags = new TagRange(slot, slot);
            Assert.Equal((8L * slot, slot), (table.PositionOf(index), table.TagOf(index)));
            Assert.Equal(index, table.Find(First.Next, index, tags));
            Assert.Equal(index, table.Find(index, last, tags));
            Assert.Null(table.Find(First, index.Previous, tags));
            Assert.Null(table.Find(index.Next, last, tags));
        }
    }

    [Fact]
    public void Growing_allocates_little_more_than_eight_bytes_per_entry()
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        Fill();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 12 * Entries);
    }

    private static PositionTable Fill()
    {
        var table = new PositionTable(First);
        for (uint slot = 0; slot < Entries; slot++)
        {
            table.Add(First + slot, 8L * slot, slot);
        }

        return table;
    }
}
