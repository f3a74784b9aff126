using System.Globalization;
using System.Text;
using Wiber.Platform.Files;

namespace Wiber.Node.Background.Backups;

/// <summary>
/// Keeps the last report of the backup schedule. Only the schedule knows whether its file was written. The report is not replicated,
/// because it must also arrive without a leader, and must not be restored with a backup.
/// </summary>
internal sealed class BackupReports(string dataDirectory)
{
    private const string FileName = "backup-schedule";

    private readonly Lock _writing = new();
    private volatile BackupReport? _last = Read(Path.Combine(dataDirectory, FileName));

    public BackupReport? Last => _last;

    /// <exception cref="IOException">The report holds only until the node restarts.</exception>
    public void Record(BackupReport report)
    {
        lock (_writing)
        {
            _last = report;
            string text = string.Create(CultureInfo.InvariantCulture, $"{report.State} {report.UnixMs}");
            DurableFile.Replace(Path.Combine(dataDirectory, FileName), Encoding.ASCII.GetBytes(text));
        }
    }

    private static BackupReport? Read(string path)
    {
        try
        {
            return File.Exists(path) && File.ReadAllText(path).Split(' ') is [var state, var time]
                && long.TryParse(time, CultureInfo.InvariantCulture, out long unixMs)
                ? new BackupReport(state, unixMs)
                : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}

/// <summary>The state <c>ok</c>, <c>failed</c> or <c>removed</c>, and the wall clock time at which it arrived.</summary>
internal sealed record BackupReport(string State, long UnixMs);
