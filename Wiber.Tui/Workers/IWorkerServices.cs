using Wiber.Platform;

namespace Wiber.Tui.Workers;

/// <summary>The operating system's service manager, for workers. Failures are <see cref="SetupException"/>s.</summary>
internal interface IWorkerServices
{
    /// <summary>The directory that has each worker's <see cref="WorkerFiles"/>.</summary>
    public string Root { get; }

    public void RequirePrivileges();

    /// <summary>Returns the account to install with: the requested one, or the current one, or the default. Null for a user unit.</summary>
    public Task<string?> ChooseAccountAsync(WorkerFiles files, string? requested, CancellationToken cancellationToken);

    /// <summary>Returns null if there is no such service.</summary>
    public Task<WorkerServiceState?> FindAsync(WorkerFiles files, CancellationToken cancellationToken);

    /// <summary>Creates or updates a stopped service, starts it, and waits until its worker has joined.</summary>
    /// <returns>Null, or the end of the log if the worker failed to start.</returns>
    public Task<string?> StartAsync(WorkerFiles files, string[] host, string? account, CancellationToken cancellationToken);

    public Task StopAsync(WorkerFiles files, CancellationToken cancellationToken);

    /// <summary>Stops and deletes the service.</summary>
    public Task RemoveAsync(WorkerFiles files, CancellationToken cancellationToken);
}

/// <summary>A worker's service as its manager reports it.</summary>
/// <param name="State">running, starting, stopping, stopped or failed.</param>
/// <param name="Account">Null for a user unit.</param>
/// <param name="Log">The log file, or the command that shows the log.</param>
internal sealed record WorkerServiceState(string State, string? Account, string Log);
