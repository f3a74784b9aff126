using System.Buffers;
using System.Runtime.CompilerServices;

namespace Wiber.Node.Broker.Lookups;

/// <summary>
/// The pooled arrays of one checkpoint. With many partitions they take tens of megabytes, which only a full garbage collection would free.
/// </summary>
internal sealed class RowBuffers
{
    private Action? _return;

    public ArraySegment<TRow> Rent<TRow>(int count)
    {
        TRow[] rows = ArrayPool<TRow>.Shared.Rent(count);
        _return += () => ArrayPool<TRow>.Shared.Return(rows, RuntimeHelpers.IsReferenceOrContainsReferences<TRow>());
        return new ArraySegment<TRow>(rows, 0, count);
    }

    public ArraySegment<TRow> Convert<TItem, TRow>(List<TItem> items, Func<TItem, TRow> toRow)
    {
        ArraySegment<TRow> rows = Rent<TRow>(items.Count);
        for (int position = 0; position < items.Count; position++)
        {
            rows[position] = toRow(items[position]);
        }

        return rows;
    }

    /// <summary>Returns all arrays to the pool. Their rows must not be used afterward.</summary>
    public void Return()
    {
        _return?.Invoke();
        _return = null;
    }
}
