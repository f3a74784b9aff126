using System.Globalization;
using System.Text;
using Wiber.Platform.Files;

namespace Wiber.Node.Background.Backups;

/// <summary>
/// The time of a node's last complete backup. It is kept in the data folder, so that a restart does not reset it.
/// </summary>
internal static class LastBackup
{
    private const string FileName = "last-backup";

    /// <summary>Records that a backup has just completed. A failure is only logged, because the backup is valid anyway.</summary>
    public static void Record(string dataDirectory, ILogger logger)
    {
        try
        {
            string seconds = DateTimeOffset.UtcNow.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
            DurableFile.Replace(Path.Combine(dataDirectory, FileName), Encoding.ASCII.GetBytes(seconds));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            logger.LogWarning("cannot record the time of the backup: {Reason}", exception.Message);
        }
    }

    /// <summary>Returns the Unix time in seconds, or 0 if no backup is recorded.</summary>
    public static long Read(string dataDirectory)
    {
        string path = Path.Combine(dataDirectory, FileName);
        try
        {
            return File.Exists(path) && long.TryParse(File.ReadAllText(path), CultureInfo.InvariantCulture, out long seconds)
                ? seconds
                : 0;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
