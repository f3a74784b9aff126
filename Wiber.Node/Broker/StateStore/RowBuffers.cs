namespace Wiber.Node.Broker.StateStore;

/// <summary>
/// One array per row type, which successive checkpoints reuse. With many partitions the rows take tens of megabytes, which only a
/// full garbage collection would free. The shared pool would keep an array of every size that a checkpoint has needed.
/// </summary>
internal sealed class RowBuffers
{
    private const int RowsMin = 16;
    private const int SlackFactor = 8;

    private readonly Dictionary<Type, Array> _arrays = [];

    /// <summary>Returns space for rows. The previous rows of this type must no longer be in use.</summary>
    public ArraySegment<TRow> Take<TRow>(int count)
    {
        int wanted = Math.Max(RowsMin, count);
        if (_arrays.GetValueOrDefault(typeof(TRow)) is not TRow[] rows || rows.Length < wanted || rows.Length > SlackFactor * wanted)
        {
            _arrays[typeof(TRow)] = rows = GC.AllocateUninitializedArray<TRow>(2 * wanted);
        }

        return new ArraySegment<TRow>(rows, 0, count);
    }

    public ArraySegment<TRow> Convert<TItem, TRow>(List<TItem> items, Func<TItem, TRow> toRow)
    {
        ArraySegment<TRow> rows = Take<TRow>(items.Count);
        for (int position = 0; position < items.Count; position++)
        {
            rows[position] = toRow(items[position]);
        }

        return rows;
    }
}
