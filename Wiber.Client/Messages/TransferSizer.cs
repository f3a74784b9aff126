namespace Wiber.Client.Messages;

/// <summary>
/// Sizes consecutive pages, leases or batches from the measured rate, so that each takes about a target duration: long enough to
/// outweigh its round trip, and short enough not to delay its messages or the heartbeats on the same link. Not thread-safe.
/// </summary>
/// <param name="target">The duration to aim for.</param>
/// <param name="bytesMin">The first and smallest size.</param>
/// <param name="bytesMax">The largest size.</param>
internal sealed class TransferSizer(TimeSpan target, int bytesMin, int bytesMax)
{
    /// <summary>Half a second at 1 Mbit/s.</summary>
    public const int FirstBytes = 64 * 1024;

    public static readonly TimeSpan Target = TimeSpan.FromSeconds(2);

    /// <summary>A small transfer may have passed within the burst allowance of a rate limiter.</summary>
    private const double GrowthMax = 16;

    private static readonly TimeSpan SlowDuration = TimeSpan.FromMilliseconds(20);

    private double _bytes;

    /// <summary>The size of the next transfer.</summary>
    public int Bytes => (int)Math.Clamp(_bytes, bytesMin, bytesMax);

    /// <summary>How many times the last transfer fits into the target duration.</summary>
    public double Growth { get; private set; }

    /// <summary>Whether the last transfer took so long that hiding round trips is worth buffering more messages.</summary>
    public bool IsSlow { get; private set; }

    /// <summary>Records a completed transfer.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="duration">The duration of the call.</param>
    /// <param name="wait">How much of that the node may have spent waiting for messages.</param>
    public void NoteTransfer(long bytes, TimeSpan duration, TimeSpan wait = default)
    {
        IsSlow = duration >= SlowDuration;
        Growth = Math.Min(target / duration, GrowthMax);

        // A transfer that had little to carry does not show that the link is slow.
        _bytes = duration - wait > target ? bytes * Growth : Math.Max(Bytes, bytes * Growth);
    }

    /// <summary>Starts small again, because the transfer may have failed for its size, such as at the caller's deadline.</summary>
    public void NoteFailure() => _bytes = 0;
}
