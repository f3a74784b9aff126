using System.Text;
using Wiber.Admin.Processes;
using Wiber.Platform;
using Wiber.Platform.Files;

namespace Wiber.Admin.Services;

/// <summary>The systemd instance of the system or of a user: its directories, its units and its tools.</summary>
/// <param name="Folder">The directory of the units.</param>
/// <param name="Programs">The directory in which each service has its copy of the executable.</param>
/// <param name="IsForUser">True for per-user units.</param>
internal sealed record SystemdPlace(string Folder, string Programs, bool IsForUser)
{
    private const UnixFileMode UnitMode =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>The prefix of the system's directories; empty except in tests.</summary>
    public string Root { get; private init; } = "";

    /// <summary>The directory of systemctl and the other tools; empty to search the PATH.</summary>
    public string Tools { get; init; } = "";

    /// <summary>Why the caller may not change units, with the remedy; null if it may.</summary>
    public string? MissingPrivileges => IsForUser || Environment.IsPrivilegedProcess
        ? null
        : "changing system services requires root; run the command with sudo";

    /// <summary>An instance of a manually installed template has no file of its own, only the link that enables it.</summary>
    private string[] UnitFolders => [Folder, Path.Combine(Folder, "multi-user.target.wants")];

    public static SystemdPlace OfSystem(string root = "") =>
        new($"{root}/etc/systemd/system", $"{root}/usr/local/libexec/wiber", IsForUser: false) { Root = root };

    public static SystemdPlace OfUser() => new(
        Path.Combine(FolderOf(Environment.SpecialFolder.ApplicationData), "systemd", "user"),
        Path.Combine(FolderOf(Environment.SpecialFolder.LocalApplicationData), "wiber", "services"),
        IsForUser: true);

    public static SystemdPlace[] ListAll() => [OfSystem(), OfUser()];

    /// <summary>Reads a service, such as wiber@n1, with its drop-ins. Returns null if it is missing or unreadable.</summary>
    public InstalledService? Read(string name)
    {
        try
        {
            string? unit = UnitFolders.Select(folder => Path.Combine(folder, $"{name}.service")).FirstOrDefault(File.Exists);
            if (unit is null)
            {
                return null;
            }

            int instance = name.IndexOf('@', StringComparison.Ordinal) + 1;
            IEnumerable<string> dropIns = ((string[])[name[..instance], name])
                .SelectMany(each => ListFiles(Path.Combine(Folder, $"{each}.service.d"), "*.conf"))
                .OrderBy(path => Path.GetFileName(path), StringComparer.Ordinal);
            string text = string.Join('\n', dropIns.Prepend(unit).Select(path => File.ReadAllText(path)));
            return SystemdUnit.Read(text, name[instance..]) with { IsManual = Path.GetDirectoryName(unit) != Folder };
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public IEnumerable<InstalledService> ReadAll(string prefix) => ListServices(prefix).Select(Read).OfType<InstalledService>();

    public IEnumerable<string> ListServices(string prefix) => UnitFolders
        .SelectMany(folder => ListFiles(folder, $"{prefix}?*.service"))
        .Select(path => Path.GetFileNameWithoutExtension(path))
        .Distinct();

    /// <summary>Ignores the umask, because the commands of all users read the units.</summary>
    public void Write(string file, string text)
    {
        string path = Path.Combine(Folder, file);
        DaemonFiles.CreateFolder(Folder);
        DurableFile.Replace(path, Encoding.UTF8.GetBytes(text));
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, UnitMode);
        }
    }

    public async Task EnableAsync(string unit, CancellationToken cancellationToken)
    {
        await ControlAsync(cancellationToken, "daemon-reload").ConfigureAwait(false);
        await ControlAsync(cancellationToken, "enable", unit).ConfigureAwait(false);
        Sync();
    }

    /// <summary>Stops and disables a unit, and deletes files from the directory of the units.</summary>
    public async Task RemoveAsync(string unit, string[] files, CancellationToken cancellationToken)
    {
        await ControlAsync(cancellationToken, "disable", "--now", unit).ConfigureAwait(false);
        Array.ForEach(files, file => File.Delete(Path.Combine(Folder, file)));
        Sync();
        await ControlAsync(cancellationToken, "daemon-reload").ConfigureAwait(false);
    }

    /// <exception cref="SetupException">systemctl failed.</exception>
    public Task<string> ControlAsync(CancellationToken cancellationToken, params string[] arguments) =>
        ServiceTool.SucceedAsync(Tool("systemctl"), InScope(arguments), cancellationToken);

    public Task<ServiceTool> TryControlAsync(CancellationToken cancellationToken, params string[] arguments) =>
        ServiceTool.RunAsync(Tool("systemctl"), InScope(arguments), cancellationToken);

    public string DescribeJournal(string unit) => $"`journalctl {string.Join(' ', InScope(["-u", unit]))}`";

    public string Tool(string name) => Path.Combine(Tools, name);

    private static string FolderOf(Environment.SpecialFolder folder) =>
        Environment.GetFolderPath(folder, Environment.SpecialFolderOption.DoNotVerify);

    private static string[] ListFiles(string folder, string pattern) =>
        Directory.Exists(folder) ? Directory.GetFiles(folder, pattern, new EnumerationOptions { IgnoreInaccessible = true }) : [];

    private string[] InScope(string[] arguments) => IsForUser ? ["--user", .. arguments] : arguments;

    /// <summary>systemctl does not sync the links that start units at boot.</summary>
    private void Sync() => Array.ForEach([.. Directory.GetDirectories(Folder, "*.wants"), Folder], DurableFile.SyncFolderIfSupported);
}
