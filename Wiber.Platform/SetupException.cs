namespace Wiber.Platform;

/// <summary>
/// The exception that is thrown when setting up a cluster, a host, a certificate or a service fails. The message states the remedy.
/// </summary>
/// <param name="message">The problem and its remedy.</param>
/// <param name="innerException">The exception that caused this one, or null.</param>
internal sealed class SetupException(string message, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>Gets a value indicating whether the arguments or the configuration are wrong, so that a retry cannot succeed.</summary>
    public bool IsInvalidInput { get; private init; }

    internal static SetupException InvalidInput(string message, Exception? innerException = null) =>
        new(message, innerException) { IsInvalidInput = true };
}
