namespace Wiber.Protocol.Transport;

/// <summary>
/// Distinguishes a failed attempt from cancellation by the caller. Connections throw undocumented exceptions: for example,
/// <see cref="HttpClient"/> propagates the raw socket error if a node resets a connection while it opens. Every exception other
/// than the caller's cancellation therefore counts as a failed attempt.
/// </summary>
internal static class TransportError
{
    /// <summary>Determines whether an exception represents a failed attempt that can be retried.</summary>
    /// <param name="error">An exception thrown by code that only sends and receives.</param>
    /// <param name="cancellationToken">
    /// The caller's token. Cancellation of any other token, such as a timeout, counts as a failed attempt.
    /// </param>
    public static bool IsFailedTry(Exception error, CancellationToken cancellationToken) =>
        !(error is OperationCanceledException && cancellationToken.IsCancellationRequested);
}
