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

/// <summary>A test that is reported as skipped on other systems than Linux.</summary>
internal sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute(string reason = "the stand-in daemon of this test is a shell script that reads /proc") =>
        (Reason, Skip) = (reason, OperatingSystem.IsLinux() ? null : reason);

    /// <summary>Why the test needs Linux.</summary>
    public string Reason { get; }
}
