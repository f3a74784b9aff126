using System.Globalization;
using Wiber.Client.Files;

namespace Wiber.Client.Backups;

/// <summary>Deletes old backups of one cluster. It touches only files with a generated name.</summary>
internal static class BackupRotation
{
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
    /// <param name="report">Receives a message for each deleted file.</param>
    public static void Apply(BackupFile newest, int keep, Action<string> report)
    {
        string name = Path.GetFileName(newest.Path);
        string prefix = name[..(name.LastIndexOf('-') + 1)];
        FileInfo[] files = new FileInfo(newest.Path).Directory!.GetFiles();
        IEnumerable<FileInfo> old = files
            .Where(file => file.Name != name && IsGenerated(file.Name, prefix, BackupFile.Extension))
            .OrderBy(file => file.Length == 0)
            .ThenByDescending(file => file.Name, StringComparer.Ordinal)
            .Skip(keep - 1);
        IEnumerable<FileInfo> abandoned = files.Where(file =>
            IsGenerated(file.Name, prefix, BackupFile.Extension + BackupFile.TemporarySuffix)
            && DateTime.UtcNow - file.LastWriteTimeUtc > AbandonedAge);
        foreach (FileInfo file in old.Concat(abandoned))
        {
            SharedFile.Delete(file.FullName);
            report($"deleted {file.FullName}");
        }
    }

    private static bool IsGenerated(string name, string prefix, string suffix) =>
        name.StartsWith(prefix, StringComparison.Ordinal) && name.EndsWith(suffix, StringComparison.Ordinal)
        && DateTime.TryParseExact(
            name[prefix.Length..^suffix.Length], BackupFile.StampFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out _);
}
