using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Cancels a read when the client stops sending, however long the whole transfer takes. The minimum rate grows with the bytes that
/// have arrived, so a trickle cannot hold a large buffer or a connection indefinitely.
/// </summary>
/// <param name="source">The source to cancel.</param>
/// <param name="timeout">The time allowed without progress.</param>
internal struct ProgressTimeout(LinkedTimeout source, TimeSpan timeout)
{
    /// <summary>Kestrel's default for request bodies.</summary>
    private const int BytesPerSecondMin = 240;

    /// <summary>The rate must suffice to resend what has arrived within this time: 280 kbit/s at the end of an 8 MiB request.</summary>
    private const int ResendSecondsMax = 240;

    private long? _bytesAtRestart;

    /// <summary>Describes an expired timeout for an error message.</summary>
    public static string Describe(TimeSpan timeout) =>
        FormattableString.Invariant($"its bytes stopped arriving, or arrived too slowly, for {timeout.TotalSeconds} s");

    /// <summary>Records the total number of bytes received. The first call starts the timer.</summary>
    public void Report(long bytes)
    {
        if (_bytesAtRestart is not { } before
            || bytes - before >= Math.Max(BytesPerSecondMin, before / ResendSecondsMax) * timeout.TotalSeconds)
        {
            _bytesAtRestart = bytes;
            source.Restart(timeout);
        }
    }
}
