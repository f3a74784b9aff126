using Xunit.Abstractions;
using Xunit.Sdk;

namespace Wiber.Fixtures;

/// <summary>Reports a test as skipped if it failed inside a cryptographic function that Wine lacks. Any other failure stays one.</summary>
internal sealed class WineGaps(IMessageBus results) : IMessageBus
{
    public const string NoKeys = "Wine cannot create ECDSA keys";

    private static readonly (string Method, string Reason)[] Missing =
    [
        ("Cryptography.CngKey.Create(", NoKeys),
        ("Pbkdf2Implementation.FillKeyDerivation(", "Wine lacks the PBKDF2 that creating a token needs"),
    ];

    public static bool IsWine { get; } = OperatingSystem.IsWindows() && Environment.GetEnvironmentVariable("WIBER_WINE") is not null;

    /// <summary>
    /// Threads that never exit, or null outside Wine. xUnit starts a thread for each continuation, and Wine can complete the socket read
    /// of an exiting thread with 0 bytes, which looks like a closed connection.
    /// </summary>
    public static SynchronizationContext? Threads { get; } = IsWine ? new MaxConcurrencySyncContext(64) : null;

    public bool QueueMessage(IMessageSinkMessage message) => results.QueueMessage(
        IsWine && message is ITestFailed failed && FindReason(string.Concat(failed.StackTraces)) is { } reason
            ? new TestSkipped(failed.Test, reason)
            : message);

    /// <summary>The runner owns the other bus.</summary>
    public void Dispose()
    {
    }

    private static string? FindReason(string stack) => Array.Find(Missing, gap => stack.Contains(gap.Method, StringComparison.Ordinal)).Reason;
}

/// <summary>A test that is skipped on Wine, but runs on Windows.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NotOnWineFactAttribute : FactAttribute
{
    public NotOnWineFactAttribute(string reason) => (Reason, Skip) = (reason, WineGaps.IsWine ? reason : null);

    public string Reason { get; }
}

/// <summary>A theory that is skipped on Wine, but runs on Windows.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NotOnWineTheoryAttribute : TheoryAttribute
{
    public NotOnWineTheoryAttribute(string reason) => (Reason, Skip) = (reason, WineGaps.IsWine ? reason : null);

    public string Reason { get; }
}
