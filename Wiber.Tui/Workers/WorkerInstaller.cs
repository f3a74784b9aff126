using System.Diagnostics;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;

namespace Wiber.Tui.Workers;

/// <summary>Installs, lists and removes the worker services of this machine.</summary>
internal sealed class WorkerInstaller(IWorkerServices services)
{
    public const string Prefix = "wiber-worker-";

    private const int NameCharsMax = 60;

    /// <exception cref="SetupException">The operating system has no such services.</exception>
    public static WorkerInstaller Open(bool isForUser) =>
        OperatingSystem.IsLinux() ? new(new SystemdWorkers(isForUser ? SystemdPlace.OfUser() : SystemdPlace.OfSystem()))
        : !OperatingSystem.IsWindows() ? throw new SetupException(
            "services are supported only on Linux with systemd and on Windows; on this system, configure your service manager "
            + "to run `wiber run`")
        : isForUser ? throw SetupException.InvalidInput("--user is not supported on Windows, which has no per-user services")
        : new(new WindowsWorkers());

    public IEnumerable<string> ListNames() => (Directory.Exists(services.Root) ? Directory.GetDirectories(services.Root, $"{Prefix}*") : [])
        .Select(folder => Path.GetFileName(folder)[Prefix.Length..])
        .Where(IsValidName)
        .Order(StringComparer.Ordinal);

    public async Task<WorkerStatus?> FindAsync(string name, CancellationToken cancellationToken)
    {
        WorkerFiles files = FilesOf(name);
        return await services.FindAsync(files, cancellationToken) is { } service && files.Read() is var worker
            ? new WorkerStatus(
                name, files.Service, service.State, service.Account, worker.Command, worker.Directory, worker.Config, worker.Version, service.Log)
            : null;
    }

    /// <summary>Creates or replaces a worker, and returns when it has joined.</summary>
    public async Task InstallAsync(string name, WorkerRequest request, CancellationToken cancellationToken)
    {
        WorkerFiles files = FilesOf(name);
        services.RequirePrivileges();
        string? account = await services.ChooseAccountAsync(files, request.Account, cancellationToken);
        byte[]? authority = request.Authority is { } path ? await File.ReadAllBytesAsync(path, cancellationToken) : null;
        var program = StagedProgram.Create(request.Cli, files.Programs);
        StagedProgram? module = request.Script is { } script ? StagedProgram.Create(script.Manifest, Path.Combine(files.Modules, "Wiber")) : null;
        if (await services.FindAsync(files, cancellationToken) is not null)
        {
            await services.StopAsync(files, cancellationToken);
        }

        program.Commit();
        module?.Commit();
        ProcessStartInfo start = ProgramFile.StartOf(Path.Combine(files.Programs, Path.GetFileName(request.Cli)));
        string[] cli = [start.FileName, .. start.ArgumentList];
        Store(files.Token, request.Token is { } token ? Encoding.UTF8.GetBytes(token) : null, isSecret: true);
        Store(files.Variables, request.Variables is [] ? null : Encoding.UTF8.GetBytes(string.Join('\n', request.Variables)),
            isSecret: true);
        Store(files.Authority, authority, isSecret: false);
        Store(files.Definition, Encoding.UTF8.GetBytes(SetupJson.Of(Define(files, request, cli))), isSecret: false);
        if (await services.StartAsync(files, [.. cli, "worker", "host", files.Folder], account, cancellationToken) is { } log)
        {
            throw new SetupException(
                $"{files.Service} is installed, but failed to start, and is retried until you correct or uninstall it; its log ends "
                + $"with: {ActionText.Line(log)}");
        }
    }

    /// <summary>Returns false if there was no such service.</summary>
    public async Task<bool> UninstallAsync(string name, CancellationToken cancellationToken)
    {
        WorkerFiles files = FilesOf(name);
        services.RequirePrivileges();
        bool exists = await services.FindAsync(files, cancellationToken) is not null;
        if (exists)
        {
            await services.RemoveAsync(files, cancellationToken);
        }

        SharedFile.DeleteFolderIfExists(files.Folder);
        return exists;
    }

    private static WorkerDefinition Define(WorkerFiles files, WorkerRequest request, string[] cli) => new()
    {
        Start = request.Script is { } script
            ? [.. request.Arguments, "-NoProfile", "-NonInteractive", "-Command", WriteSession(files, script.Path)]
            : [.. cli, .. request.Arguments],
        PowerShellWords = request.Script is null ? 0 : request.Arguments.Length,
        Command = request.Script?.Path
            ?? string.Join(' ', request.Arguments.Select(word => word.Length == 0 || word.Contains(' ') ? $"\"{word}\"" : word).Prepend("wiber")),
        Directory = Environment.CurrentDirectory,
        Config = request.Addresses,
        Path = Environment.GetEnvironmentVariable("PATH"),
        Version = AppContext.GetData("Wiber.Version") as string,
    };

    /// <summary>The module path makes an Import-Module in the script find the service's copy, instead of a second version.</summary>
    private static string WriteSession(WorkerFiles files, string script) =>
        $"$ErrorActionPreference = 'Stop'; $env:PSModulePath = {Quote(files.Modules + Path.PathSeparator)} + $env:PSModulePath; "
        + "Import-Module Wiber; [Wiber.PowerShell.Handlers.WorkerSession]::Begin(); "
        + $"$null = . {Quote(script)}; exit [Wiber.PowerShell.Handlers.WorkerSession]::Run()";

    /// <summary>PowerShell treats typographic quotation marks like apostrophes.</summary>
    private static string Quote(string text) =>
        $"'{string.Concat(text.Select(letter => new string(letter, letter is '\'' or (>= '\u2018' and <= '\u201b') ? 2 : 1)))}'";

    private static void Store(string path, byte[]? content, bool isSecret)
    {
        if (content is null)
        {
            File.Delete(path);
            return;
        }

        DurableFile.Overwrite(path, content, isSecret);
        if (!isSecret && !OperatingSystem.IsWindows())
        {
            // The umask could lock out the account.
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
            DurableFile.SyncFolderIfSupported(path);
        }
    }

    private static bool IsValidName(string name) =>
        name is [not '-', ..] and { Length: <= NameCharsMax } && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_');

    private WorkerFiles FilesOf(string name) => IsValidName(name)
        ? new WorkerFiles(Path.Combine(services.Root, Prefix + name))
        : throw SetupException.InvalidInput(
            $"\"{name}\" is not a valid worker name; use 1 to {NameCharsMax} ASCII letters, digits, _ and -, and do not begin with -");
}

/// <summary>A worker to install.</summary>
/// <param name="Cli">The CLI's executable, which is copied.</param>
/// <param name="Addresses">The addresses of the nodes.</param>
/// <param name="Arguments">The arguments for the CLI; for a script, the command that starts PowerShell.</param>
internal sealed record WorkerRequest(string Cli, string Addresses, string[] Arguments)
{
    /// <summary>A PowerShell script, and the manifest of the module to copy for it.</summary>
    public (string Path, string Manifest)? Script { get; init; }

    public string? Account { get; init; }

    public string? Token { get; init; }

    /// <summary>The variables for the proxy, the webhook and the cluster id, as NAME=VALUE.</summary>
    public string[] Variables { get; init; } = [];

    /// <summary>The path of the CA certificate.</summary>
    public string? Authority { get; init; }
}

/// <summary>A line of <c>wiber worker status --json</c>.</summary>
internal sealed record WorkerStatus(
    string Name, string Service, string State, string? Account, string Command, string Directory, string Config, string? Version, string Log);
