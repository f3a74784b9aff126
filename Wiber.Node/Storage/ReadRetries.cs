namespace Wiber.Node.Storage;

/// <summary>Distinguishes a short outage from a bad sector, for a caller that repeats a failed read about once a second.</summary>
internal sealed class ReadRetries
{
    public const int IntervalMs = 1_000;
    public const int FailuresMax = 10;

    private int _failures;

    public bool IsFailing => _failures > 0;

    /// <summary>Whether the data should be replaced.</summary>
    public bool AreExhausted => _failures >= FailuresMax;

    public void Record(bool isRead) => _failures = isRead ? 0 : Math.Min(_failures + 1, FailuresMax);
}
