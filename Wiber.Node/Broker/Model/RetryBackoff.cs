namespace Wiber.Node.Broker.Model;

/// <summary>The exponential backoff between the attempts at a message.</summary>
/// <param name="FirstMs">The backoff after the first attempt. It doubles after each further one.</param>
/// <param name="LongestMs">The maximum.</param>
internal readonly record struct RetryBackoff(int FirstMs, int LongestMs)
{
    /// <summary>One day.</summary>
    public const int MsMax = 24 * 60 * 60 * 1_000;

    private const int DoublingsMax = 31;

    public bool IsValid => FirstMs is >= 0 and <= MsMax && LongestMs is >= 0 and <= MsMax;

    public int AfterMs(int attempt) => (int)Math.Min((long)FirstMs << Math.Clamp(attempt - 1, 0, DoublingsMax), LongestMs);
}
