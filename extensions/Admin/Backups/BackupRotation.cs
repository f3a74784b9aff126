using System.Globalization;
using Wiber.Platform;
using Wiber.Platform.Backups;
using Wiber.Protocol.Files;

namespace Wiber.Admin.Backups;

/// <summary>Deletes old backups of one cluster. It touches only files with a generated name and that cluster's ID.</summary>
internal static class BackupRotation
{
    private const int ReportedNamesMax = 20;

    /// <summary>An unfinished backup that has not changed for this long was interrupted.</summary>
    private static readonly TimeSpan AbandonedAge = TimeSpan.FromHours(12);

    /// <exception cref="SetupException">Rotation does not apply to this backup.</exception>
    public static void RequireApplicable(string target, bool isSalvage)
    {
        if (isSalvage)
        {
            throw SetupException.InvalidInput("a salvage cannot rotate backups, because it could replace intact ones");
        }

        if (!Path.EndsInDirectorySeparator(target) && !Directory.Exists(target))
        {
            throw SetupException.InvalidInput($"cannot rotate backups in {target}, which is not a directory; create it first");
        }
    }

    /// <param name="newest">The verified backup that was just written. It is kept even if the clock was set back.</param>
    /// <param name="keep">The number of backups to keep, including that one.</param>
    /// <param name="report">Receives a message for each deleted file, and the names of the files that cannot be attributed to this cluster.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public static async Task ApplyAsync(BackupSummary newest, int keep, Action<string> report, CancellationToken cancellationToken)
    {
        string name = Path.GetFileName(newest.Path);
        string prefix = name[..(name.LastIndexOf('-') + 1)];
        int kept = 1;
        List<string> foreign = [];
        List<string> unreadable = [];
        foreach (FileInfo file in new FileInfo(newest.Path).Directory!.GetFiles().OrderByDescending(each => each.Name, StringComparer.Ordinal))
        {
            bool isAbandoned = IsGenerated(file.Name, prefix, BackupFile.Extension + BackupFile.TemporarySuffix)
                && DateTime.UtcNow - file.LastWriteTimeUtc > AbandonedAge;
            if (file.Name == name || !(isAbandoned || IsGenerated(file.Name, prefix, BackupFile.Extension)))
            {
                continue;
            }

            BackupManifest? manifest = await TryReadManifestAsync(file, cancellationToken).ConfigureAwait(false);
            if (manifest?.ClusterId is null || manifest.ClusterId != newest.Manifest.ClusterId)
            {
                (manifest is null ? unreadable : foreign).Add(file.Name);
                continue;
            }

            // The backup of a lagging or stopped node does not replace one with later entries.
            bool isLater = (manifest.LastTerm, manifest.LastIndex).CompareTo((newest.Manifest.LastTerm, newest.Manifest.LastIndex)) > 0;
            if (isAbandoned || (++kept > keep && !isLater))
            {
                SharedFile.Delete(file.FullName);
                report($"deleted {file.FullName}");
            }
        }

        ReportKept("files without this cluster's id, such as backups from before a restore", foreign);
        ReportKept("files without a readable manifest, such as interrupted backups", unreadable);

        void ReportKept(string kind, List<string> names)
        {
            if (names.Count > 0)
            {
                string more = names.Count > ReportedNamesMax ? $", and {names.Count - ReportedNamesMax} older ones" : "";
                report($"{kind}, stay until you delete them: {string.Join(", ", names.Take(ReportedNamesMax))}{more}");
            }
        }
    }

    private static async Task<BackupManifest?> TryReadManifestAsync(FileInfo file, CancellationToken cancellationToken)
    {
        try
        {
            return await new BackupFile(file.FullName).ReadManifestAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is BackupException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static bool IsGenerated(string name, string prefix, string suffix) =>
        name.StartsWith(prefix, StringComparison.Ordinal) && name.EndsWith(suffix, StringComparison.Ordinal)
        && DateTime.TryParseExact(
            name[prefix.Length..^suffix.Length], BackupFile.StampFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _);
}
