using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// The batches since the last checkpoint, as a linked list per producer in shared, reused chunks. A list object per producer would
/// become garbage in generation 2 at every checkpoint. For the applying thread.
/// </summary>
internal sealed class BatchJournal
{
    /// <summary>The position that ends a list.</summary>
    public const int None = -1;

    private const int ChunkItems = 256;

    private readonly List<Item[]> _chunks = [];

    public int Count { get; private set; }

    /// <summary>Adds a batch to the list whose newest item is at a position, and returns the position of the batch.</summary>
    public int Add(ProducedBatch batch, int newest)
    {
        if (Count == _chunks.Count * ChunkItems)
        {
            _chunks.Add(new Item[ChunkItems]);
        }

        At(Count) = new Item(batch, newest);
        return Count++;
    }

    /// <summary>Returns the batches of a list, the newest first.</summary>
    public IEnumerable<ProducedBatch> Read(int newest)
    {
        for (int position = newest; position != None; position = At(position).Previous)
        {
            yield return At(position).Batch;
        }
    }

    /// <summary>Removes all batches, and keeps space for twice as many at most.</summary>
    public void Clear()
    {
        int kept = Math.Min(_chunks.Count, 1 + (2 * Count / ChunkItems));
        _chunks.RemoveRange(kept, _chunks.Count - kept);
        Count = 0;
    }

    private ref Item At(int position) => ref _chunks[position / ChunkItems][position % ChunkItems];

    private readonly record struct Item(ProducedBatch Batch, int Previous);
}
