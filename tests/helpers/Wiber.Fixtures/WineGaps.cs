using Xunit.Sdk;
using Xunit.v3;

namespace Wiber.Fixtures;

/// <summary>Reports a test as skipped if it failed inside a cryptographic function that Wine lacks. Any other failure stays one.</summary>
internal sealed class WineGaps(IMessageSink results) : IMessageSink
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

    public bool OnMessage(IMessageSinkMessage message) => results.OnMessage(
        IsWine && message is ITestFailed failed && FindReason(string.Concat(failed.StackTraces)) is { } reason ? Skip(failed, reason) : message);

    private static TestSkipped Skip(ITestFailed failed, string reason) => new()
    {
        AssemblyUniqueID = failed.AssemblyUniqueID,
        TestCollectionUniqueID = failed.TestCollectionUniqueID,
        TestClassUniqueID = failed.TestClassUniqueID,
        TestMethodUniqueID = failed.TestMethodUniqueID,
        TestCaseUniqueID = failed.TestCaseUniqueID,
        TestUniqueID = failed.TestUniqueID,
        ExecutionTime = failed.ExecutionTime,
        FinishTime = failed.FinishTime,
        Output = failed.Output,
        Warnings = failed.Warnings,
        Reason = reason,
    };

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
