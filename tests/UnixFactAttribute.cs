namespace Wiber.Testing;

/// <summary>A test that is reported as skipped on Windows. The test projects link this file, because Wiber.Testing has no xunit.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class UnixFactAttribute : FactAttribute
{
    public UnixFactAttribute(string reason) => (Reason, Skip) = (reason, OperatingSystem.IsWindows() ? reason : null);

    /// <summary>Why the test cannot run on Windows.</summary>
    public string Reason { get; }
}

/// <summary>A theory that is reported as skipped on Windows.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class UnixTheoryAttribute : TheoryAttribute
{
    public UnixTheoryAttribute(string reason) => (Reason, Skip) = (reason, OperatingSystem.IsWindows() ? reason : null);

    /// <summary>Why the test cannot run on Windows.</summary>
    public string Reason { get; }
}
