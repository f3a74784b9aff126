using Wiber.Platform;

namespace Wiber.Admin.Services;

/// <summary>A command that the operating system runs once a day, and after a boot if it missed a run.</summary>
internal interface IDailyJob
{
    /// <summary>The directory for the job's copy of its program.</summary>
    public string Programs { get; }

    /// <summary>Creates or replaces the job, and runs its command once.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="time">The local time of day.</param>
    /// <param name="writable">The directory that the command writes to.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="SetupException">The job could not be created, or the command failed.</exception>
    public Task InstallAsync(string[] command, TimeOnly time, string writable, CancellationToken cancellationToken);

    /// <summary>Removes the job, and returns false if there was none.</summary>
    public Task<bool> RemoveAsync(CancellationToken cancellationToken);

    public Task<bool> ExistsAsync(CancellationToken cancellationToken);
}
