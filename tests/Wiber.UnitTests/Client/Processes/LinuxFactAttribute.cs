namespace Wiber.Testing;

/// <summary>A test that is reported as skipped on other systems than Linux.</summary>
internal sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute(string reason = "the stand-in daemon of this test is a shell script that reads /proc") =>
        (Reason, Skip) = (reason, OperatingSystem.IsLinux() ? null : reason);

    /// <summary>Why the test needs Linux.</summary>
    public string Reason { get; }
}
