using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Jobs;

/// <summary>
/// Releases the memory of past bursts. The shared array pool drops unused buffers only after a full garbage collection, which a
/// lightly loaded node rarely needs, so every thread would keep the largest buffers that it has ever used.
/// </summary>
/// <param name="blocks">Evicts only when it is full, even the blocks of deleted files.</param>
/// <param name="trimNative">Frees memory outside the managed heap. It can wait for a write to the state store.</param>
/// <param name="collect">Starts a full garbage collection, and returns the size of the heap.</param>
internal sealed class MemoryTrimJob(BlockCache blocks, Action trimNative, Func<long> collect) : IJob
{
    private const long PeriodMsMin = 30_000;

    /// <summary>A larger heap is collected less often, so that the CPU time does not grow with its size.</summary>
    private const long HeapBytesPerMs = 1024;

    private long? _dueMs;

    public string Name => "memory_trim";

    public static long CollectInBackground()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        return GC.GetTotalMemory(forceFullCollection: false);
    }

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _dueMs ??= nowMs + PeriodMsMin;
        if (nowMs >= _dueMs)
        {
            blocks.Clear();
            trimNative();
            _dueMs = nowMs + Math.Max(PeriodMsMin, collect() / HeapBytesPerMs);
        }

        return [];
    }
}
