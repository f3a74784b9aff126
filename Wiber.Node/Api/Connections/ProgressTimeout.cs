namespace Wiber.Node.Api.Connections;

/// <summary>
/// Cancels a read when the client stops sending, however long the whole transfer takes. A trickle below
/// <see cref="BytesPerSecondMin"/> does not count as progress, because it would hold the node's memory indefinitely.
/// </summary>
/// <param name="source">The source to cancel.</param>
/// <param name="timeout">The time allowed without progress.</param>
internal struct ProgressTimeout(CancellationTokenSource source, TimeSpan timeout)
{
    /// <summary>Kestrel's default for request bodies.</summary>
    public const int BytesPerSecondMin = 240;

    private long? _bytesAtRestart;

    /// <summary>Describes an expired timeout for an error message.</summary>
    public static string Describe(TimeSpan timeout) =>
        FormattableString.Invariant($"less than {BytesPerSecondMin} bytes per second arrived for {timeout.TotalSeconds} s");

    /// <summary>Records the total number of bytes received. The first call starts the timer.</summary>
    public void Report(long bytes)
    {
        if (_bytesAtRestart is not { } before || bytes - before >= BytesPerSecondMin * timeout.TotalSeconds)
        {
            _bytesAtRestart = bytes;
            source.CancelAfter(timeout);
        }
    }
}
