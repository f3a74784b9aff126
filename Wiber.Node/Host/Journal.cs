namespace Wiber.Node.Host;

/// <summary>The line prefixes from which systemd's journal reads priorities (sd-daemon(3)).</summary>
internal static class Journal
{
    /// <summary>
    /// Whether standard output is the journal. The variable holds the socket's device and inode, and is also inherited by processes
    /// whose output is redirected.
    /// </summary>
    public static bool IsStandardOutput => OperatingSystem.IsLinux()
        && Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is [_, var inode]
        && new FileInfo("/proc/self/fd/1").LinkTarget?.EndsWith($":[{inode}]", StringComparison.Ordinal) == true;

    public static string PrefixOf(LogLevel level) => level switch
    {
        LogLevel.Critical => "<2>",
        LogLevel.Error => "<3>",
        LogLevel.Warning => "<4>",
        LogLevel.Information => "<6>",
        _ => "<7>",
    };
}
