using System.Diagnostics;
using System.Globalization;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Security;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;

namespace Wiber.Admin.Services;

/// <summary>The daily <c>wiber backup --keep</c> of one cluster on this machine.</summary>
internal sealed class BackupSchedule(ServiceManager services)
{
    public const int KeepDefault = 14;
    public const string TimeDefault = "03:00";

    public string Name => $"wiber-backup-{services.Config.Name}-{services.ConfigHash}";

    private IDailyJob Job => services.OpenJob(Name);

    private string TokenPath => $"{Job.Programs}.token";

    /// <exception cref="SetupException">The text is not a time of day.</exception>
    public static TimeOnly ParseTime(string text) =>
        TimeOnly.TryParseExact(text, "H:mm", CultureInfo.InvariantCulture, DateTimeStyles.None, out TimeOnly time)
            ? time
            : throw SetupException.InvalidInput($"\"{text}\" is not a time of day; specify 00:00 to 23:59");

    /// <summary>Creates or replaces the schedule, and takes the first backup.</summary>
    /// <param name="folder">The absolute path of the directory for the backups.</param>
    /// <param name="keep">The number of backups to keep.</param>
    /// <param name="time">The local time of day.</param>
    /// <param name="options">The caller's client options. The job uses the same token.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public async Task InstallAsync(
        string folder, int keep, TimeOnly time, WiberClientOptions options, CancellationToken cancellationToken)
    {
        if (folder.Any(char.IsControl) || File.Exists(folder))
        {
            throw SetupException.InvalidInput($"cannot write backups to {folder}; specify a directory without control characters");
        }

        services.RequirePrivileges();
        services.RequireNoVariables();
        string program = ConsoleExecutable.Locate();
        await RequireAccessAsync(options, cancellationToken).ConfigureAwait(false);
        DaemonFiles.CreateFolder(folder);
        bool isFirst = !Directory.Exists(Job.Programs);
        StagedProgram.Create(program, Job.Programs).Commit();

        // The job is privileged, so it must not read a secret through a path that another user controls.
        string? token = ClientToken.Find(options, services.Config).Value;
        if (token is not null)
        {
            DurableFile.Overwrite(TokenPath, Encoding.UTF8.GetBytes(token), isSecret: true);
        }

        ProcessStartInfo start = ProgramFile.StartOf(Path.Combine(Job.Programs, Path.GetFileName(program)));
        string[] login = token is null ? [] : ["--token-file", TokenPath];
        string[] command =
        [
            start.FileName, .. start.ArgumentList, "backup", folder, "--keep", keep.ToString(CultureInfo.InvariantCulture),
            "--config", services.Config.FilePath, .. login, "--scheduled",
        ];
        try
        {
            await Job.InstallAsync(command, time, folder, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // Without a schedule, nothing would use or remove the administrator's token.
            if (isFirst && !await Job.ExistsAsync(CancellationToken.None).ConfigureAwait(false))
            {
                File.Delete(TokenPath);
                SharedFile.DeleteFolderIfExists(Job.Programs);
            }

            throw;
        }
    }

    /// <summary>Removes the schedule, and keeps the backups. Returns false if there was none.</summary>
    public async Task<bool> RemoveAsync(WiberClientOptions options, CancellationToken cancellationToken)
    {
        services.RequirePrivileges();
        bool existed = await Job.RemoveAsync(cancellationToken).ConfigureAwait(false);
        SharedFile.DeleteFolderIfExists(Job.Programs);
        if (File.Exists(TokenPath))
        {
            // The caller may have no token of its own.
            options = options with { Token = options.Token ?? await File.ReadAllTextAsync(TokenPath, cancellationToken).ConfigureAwait(false) };
            File.Delete(TokenPath);
        }

        // Otherwise the schedule may be on another host, and its warning must stay.
        if (existed)
        {
            using var client = new WiberClient(services.Config, options);
            await client.ReportBackupScheduleAsync("removed", cancellationToken).ConfigureAwait(false);
        }

        return existed;
    }

    /// <summary>Replaces the job's copy of the CLI, if it has one of the same kind.</summary>
    public void UpdateProgram()
    {
        if (Directory.Exists(Job.Programs) && ConsoleExecutable.Locate() is var program
            && File.Exists(Path.Combine(Job.Programs, Path.GetFileName(program))))
        {
            StagedProgram.Create(program, Job.Programs).Commit();
        }
    }

    /// <summary>A wrong token must not replace a working schedule.</summary>
    private async Task RequireAccessAsync(WiberClientOptions options, CancellationToken cancellationToken)
    {
        if (services.Config.Security.Tokens is null)
        {
            return;
        }

        using var client = new WiberClient(services.Config, options);
        if (!client.HasToken)
        {
            throw SetupException.InvalidInput(
                "a backup requires an admin token, and a node's host has none; run the command in the admin directory, or "
                + "specify a token");
        }

        // Listing tokens requires the same rights as a backup.
        await client.GetTokensAsync(cancellationToken).ConfigureAwait(false);
    }
}
