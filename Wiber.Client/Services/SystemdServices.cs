using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;

namespace Wiber.Client.Services;

/// <summary>The directories that systemd services use.</summary>
/// <param name="Folder">The directory of the units.</param>
/// <param name="Programs">The directory in which each service has its copy of the node executable.</param>
/// <param name="IsForUser">True for per-user units.</param>
internal sealed record SystemdPlace(string Folder, string Programs, bool IsForUser)
{
    /// <summary>The prefix of the system's directories; empty except in tests.</summary>
    public string Root { get; private init; } = "";

    /// <summary>The directory of systemctl and the other tools; empty to search the PATH.</summary>
    public string Tools { get; init; } = "";

    public static SystemdPlace OfSystem(string root = "") =>
        new($"{root}/etc/systemd/system", $"{root}/usr/local/libexec/wiber", IsForUser: false) { Root = root };

    public static SystemdPlace OfUser() => new(
        Path.Combine(FolderOf(Environment.SpecialFolder.ApplicationData), "systemd", "user"),
        Path.Combine(FolderOf(Environment.SpecialFolder.LocalApplicationData), "wiber", "services"),
        IsForUser: true);

    private static string FolderOf(Environment.SpecialFolder folder) =>
        Environment.GetFolderPath(folder, Environment.SpecialFolderOption.DoNotVerify);
}

/// <summary>Runs nodes as systemd units, such as <c>wiber@n1.service</c>.</summary>
[UnsupportedOSPlatform("windows")]
internal sealed class SystemdServices(ClusterConfig config, SystemdPlace place) : ServiceManager(config)
{
    private const string Account = "wiber";
    private const UnixFileMode SecretMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
    private const UnixFileMode PublicMode = SecretMode | UnixFileMode.OtherRead;

    /// <summary>With the sticky bit, the node can replace its own certificate, but not its key or the CA, which belong to root.</summary>
    private const UnixFileMode CertificatesMode = PublicMode | UnixFileMode.GroupWrite | UnixFileMode.StickyBit
        | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>What the unit hides from its node (ProtectHome=, PrivateTmp=).</summary>
    private static readonly string[] Hidden = ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"];

    internal override string DataDirectory =>
        place.IsForUser || IsInStateFolder ? Config.DataDirectory : Path.Combine(StateFolder, Config.Name);

    /// <summary>What system units may write (StateDirectory=).</summary>
    private string StateFolder => $"{place.Root}/var/lib/wiber";

    private bool IsInStateFolder => $"{Config.DataDirectory}/".StartsWith($"{StateFolder}/", StringComparison.Ordinal);

    public override string Describe(NodeConfig node)
    {
        RequireReachable(node);
        return $"# {PathOf(node)}\n# {DescribeCopy(ProgramsOf(node))}\n{UnitOf(node)}";
    }

    public override async Task InstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        RequireInstallable(node);
        if (!place.IsForUser)
        {
            (string user, string group) = await FindOrCreateAccountAsync(cancellationToken).ConfigureAwait(false);
            if (Directory.Exists(node.DataDirectory))
            {
                // After a restore, the data belongs to root.
                await ChangeOwnerAsync([$"{user}:{group}", Config.DataDirectory], cancellationToken).ConfigureAwait(false);
                await ChangeOwnerAsync(["-R", $"{user}:{group}", node.DataDirectory], cancellationToken).ConfigureAwait(false);
            }
        }

        NodeExecutable.CopyTo(NodeExecutable.Locate(), ProgramsOf(node));
        Directory.CreateDirectory(place.Folder);
        DurableFile.Replace(PathOf(node), Encoding.UTF8.GetBytes(UnitOf(node)));
        await ControlAsync(cancellationToken, "daemon-reload").ConfigureAwait(false);
        await ControlAsync(cancellationToken, "enable", NameOf(node)).ConfigureAwait(false);
        await ControlAsync(cancellationToken, "restart", NameOf(node)).ConfigureAwait(false);
    }

    public override async Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        (string unit, string programs) = (PathOf(node), ProgramsOf(node));
        if (!File.Exists(unit))
        {
            return false;
        }

        RequireRoot();
        await ControlAsync(cancellationToken, "disable", "--now", NameOf(node)).ConfigureAwait(false);
        File.Delete(unit);
        if (Directory.Exists(programs))
        {
            Directory.Delete(programs, recursive: true);
        }

        await ControlAsync(cancellationToken, "daemon-reload").ConfigureAwait(false);
        return true;
    }

    public override async Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken) =>
        File.Exists(PathOf(node))
            ? (await ServiceTool.RunAsync(Tool("systemctl"), InScope("is-active", NameOf(node)), cancellationToken)
                .ConfigureAwait(false)).Text
            : null;

    internal override void RequireInstallable(NodeConfig node)
    {
        base.RequireInstallable(node);
        RequireReachable(node);
        RequireRoot();
    }

    internal override async Task AssignBundleFilesAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (place.IsForUser)
        {
            return;
        }

        (string user, string group) = await FindOrCreateAccountAsync(cancellationToken).ConfigureAwait(false);
        string certificate = Config.CertificateFilesOf(node).Certificate;
        string[] secrets = [.. SecretsOf(node)];
        await ChangeOwnerAsync([$"0:{group}", .. secrets], cancellationToken).ConfigureAwait(false);
        Array.ForEach(secrets, path => File.SetUnixFileMode(path, SecretMode));
        Array.ForEach([Config.FilePath, Config.Tls!.Authority, certificate], path => File.SetUnixFileMode(path, PublicMode));

        // The directory of cluster.toml may be shared, such as /etc.
        string folder = Path.GetDirectoryName(certificate)!;
        if (folder != Path.GetDirectoryName(Config.FilePath))
        {
            await ChangeOwnerAsync([$"0:{group}", folder], cancellationToken).ConfigureAwait(false);
            File.SetUnixFileMode(folder, CertificatesMode);
            await ChangeOwnerAsync([$"{user}:{group}", certificate], cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>An instance of a manually installed template has no file of its own, only the link that enables it.</summary>
    private protected override string? FindCommandLine(string service) =>
        ((string[])[place.Folder, Path.Combine(place.Folder, "multi-user.target.wants")])
            .Select(folder => new FileInfo(Path.Combine(folder, $"{service}.service")))
            .Where(file => file.Exists && (file.ResolveLinkTarget(returnFinalTarget: true)?.Exists ?? true))
            .Select(file => SystemdUnit.ReadCommandLine(file.FullName))
            .FirstOrDefault();

    private protected override IEnumerable<string> SpellingsOf(string word) => [SystemdUnit.Quote(word), word];

    private async Task<(string User, string Group)> FindOrCreateAccountAsync(CancellationToken cancellationToken)
    {
        if ((await ServiceTool.RunAsync(Tool("id"), ["-u", Account], cancellationToken).ConfigureAwait(false)).ExitCode != 0)
        {
            await ServiceTool.SucceedAsync(
                Tool("useradd"),
                ["--system", "--user-group", "--home-dir", StateFolder, "--shell", "/usr/sbin/nologin", Account],
                cancellationToken).ConfigureAwait(false);
        }

        return (
            await ServiceTool.SucceedAsync(Tool("id"), ["-u", Account], cancellationToken).ConfigureAwait(false),
            await ServiceTool.SucceedAsync(Tool("id"), ["-g", Account], cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Never follows a link, which the service account could have planted.</summary>
    private Task<string> ChangeOwnerAsync(string[] arguments, CancellationToken cancellationToken) =>
        ServiceTool.SucceedAsync(Tool("chown"), ["-h", .. arguments], cancellationToken);

    private void RequireRoot()
    {
        if (!place.IsForUser && !Environment.IsPrivilegedProcess)
        {
            throw new SetupException(
                "changing system services requires root; run the command with sudo, or add --user for a per-user service");
        }
    }

    /// <exception cref="SetupException">The unit's sandbox would hide a file that the node needs.</exception>
    private void RequireReachable(NodeConfig node)
    {
        if (place.IsForUser)
        {
            return;
        }

        // A portable node is run by a dotnet that may be anywhere.
        string? hidden = ((string[])[StartOf(node).FileName, Config.FilePath]).FirstOrDefault(
            path => Hidden.Any(folder => path.StartsWith(place.Root + folder, StringComparison.Ordinal)));
        if (hidden is not null)
        {
            throw SetupException.InvalidInput(
                $"{hidden} is in a home or temporary directory, which system services cannot access; move it, or add --user");
        }

        if (!IsInStateFolder)
        {
            throw SetupException.InvalidInput(
                $"system services must store their data in {StateFolder}, but {Config.FilePath} specifies {Config.DataDirectory}; "
                + $"set data = \"{StateFolder}\" and move the existing data there, or add --user");
        }
    }

    private string PathOf(NodeConfig node) => Path.Combine(place.Folder, $"{NameOf(node)}.service");

    private string ProgramsOf(NodeConfig node) => Path.Combine(place.Programs, InstanceOf(node));

    private ProcessStartInfo StartOf(NodeConfig node) =>
        NodeExecutable.StartOf(Path.Combine(ProgramsOf(node), Path.GetFileName(NodeExecutable.Locate())));

    private string UnitOf(NodeConfig node)
    {
        ProcessStartInfo start = StartOf(node);

        // A renewal replaces the certificate file.
        string? writable = Config.Tls is null ? null : Path.GetDirectoryName(Config.CertificateFilesOf(node).Certificate);
        return SystemdUnit.Write([start.FileName, .. start.ArgumentList, .. ArgumentsOf(node)], place.IsForUser, writable);
    }

    private string Tool(string name) => Path.Combine(place.Tools, name);

    private string[] InScope(params string[] arguments) => place.IsForUser ? ["--user", .. arguments] : arguments;

    private Task<string> ControlAsync(CancellationToken cancellationToken, params string[] arguments) =>
        ServiceTool.SucceedAsync(Tool("systemctl"), InScope(arguments), cancellationToken);
}
