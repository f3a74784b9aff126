namespace Wiber.Node.Storage;

/// <summary>Fault injection: makes the log's disk slow.</summary>
internal sealed class DiskDelay
{
    private const int PollMs = 20;

    private volatile int _milliseconds;

    /// <summary>The time that is added to each write. A change also applies to a write that is waiting.</summary>
    public int Milliseconds
    {
        get => _milliseconds;
        set => _milliseconds = value;
    }

    public void Wait()
    {
        for (int waitedMs = 0; _milliseconds - waitedMs is > 0 and var leftMs; waitedMs += PollMs)
        {
            Thread.Sleep(Math.Min(leftMs, PollMs));
        }
    }
}
