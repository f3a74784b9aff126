using System.Diagnostics;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Services;

/// <summary>Where units are, and who is asked to run them.</summary>
/// <param name="Folder">The folder of the units.</param>
/// <param name="Programs">Where each service has the daemon that it runs, in a folder of its own.</param>
/// <param name="IsForUser">True if they are a user's own.</param>
/// <param name="Program">systemctl.</param>
internal sealed record SystemdPlace(string Folder, string Programs, bool IsForUser, string Program = "systemctl")
{
    public static SystemdPlace OfSystem() => new("/etc/systemd/system", "/usr/local/libexec/wiber", IsForUser: false);

    public static SystemdPlace OfUser() => new(
        Path.Combine(FolderOf(Environment.SpecialFolder.ApplicationData), "systemd", "user"),
        Path.Combine(FolderOf(Environment.SpecialFolder.LocalApplicationData), "wiber", "services"),
        IsForUser: true);

    private static string FolderOf(Environment.SpecialFolder folder) =>
        Environment.GetFolderPath(folder, Environment.SpecialFolderOption.DoNotVerify);
}

/// <summary>Nodes as units of systemd, <c>wiber@n1.service</c> and so on.</summary>
internal sealed class SystemdServices(ClusterConfig config, SystemdPlace place) : NodeServices
{
    /// <summary>What units of the system may write (StateDirectory= of the unit).</summary>
    private const string StateFolder = "/var/lib/wiber";

    private const string SystemUser = "wiber";

    /// <summary>What the unit hides from its node (ProtectHome=, PrivateTmp=).</summary>
    private static readonly string[] Hidden = ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"];

    public override string NameOf(NodeConfig node) => $"wiber@{node.Id}";

    public override string Describe(NodeConfig node) => $"# {PathOf(node)}\n# {DescribeCopy(ProgramsOf(node))}\n{UnitOf(node)}";

    public override async Task InstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        string unit = UnitOf(node);
        RequireRoot();
        if (!place.IsForUser)
        {
            await RequireUserAsync(cancellationToken);
        }

        NodeExecutable.CopyTo(NodeExecutable.Locate(), ProgramsOf(node));
        Directory.CreateDirectory(place.Folder);
        DurableFile.Replace(PathOf(node), Encoding.UTF8.GetBytes(unit));
        await ControlAsync(cancellationToken, "daemon-reload");
        await ControlAsync(cancellationToken, "enable", NameOf(node));

        // One that runs goes on as the new unit says.
        await ControlAsync(cancellationToken, "restart", NameOf(node));
    }

    public override async Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (!File.Exists(PathOf(node)))
        {
            return false;
        }

        RequireRoot();
        await ControlAsync(cancellationToken, "disable", "--now", NameOf(node));
        File.Delete(PathOf(node));
        if (Directory.Exists(ProgramsOf(node)))
        {
            Directory.Delete(ProgramsOf(node), recursive: true);
        }

        await ControlAsync(cancellationToken, "daemon-reload");
        return true;
    }

    public override async Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken) =>
        File.Exists(PathOf(node))
            ? (await ServiceTool.RunAsync(place.Program, Arguments("is-active", NameOf(node)), cancellationToken)).Text
            : null;

    private static async Task RequireUserAsync(CancellationToken cancellationToken)
    {
        if ((await ServiceTool.RunAsync("id", ["-u", SystemUser], cancellationToken)).ExitCode != 0)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"the service account {SystemUser} does not exist; "
                + $"create it with `useradd --system --home-dir {StateFolder} --shell /usr/sbin/nologin {SystemUser}`");
        }
    }

    private void RequireRoot()
    {
        if (!place.IsForUser && !Environment.IsPrivilegedProcess)
        {
            throw new CommandException(
                ExitCode.Failed, "changing system services requires root; run the command with sudo, or add --user for a per-user service");
        }
    }

    private string PathOf(NodeConfig node) => Path.Combine(place.Folder, $"{NameOf(node)}.service");

    private string ProgramsOf(NodeConfig node) => Path.Combine(place.Programs, node.Id);

    private string UnitOf(NodeConfig node)
    {
        ProcessStartInfo start = NodeExecutable.StartOf(
            Path.Combine(ProgramsOf(node), Path.GetFileName(NodeExecutable.Locate())));
        if (!place.IsForUser)
        {
            RequireReachable(start.FileName);
        }

        return SystemdUnit.Write(
            [
                start.FileName, .. start.ArgumentList,
                "--id", node.Id, "--config", config.FilePath, "--data-root", config.DataDirectory,
            ],
            place.IsForUser);
    }

    /// <exception cref="CommandException">The unit would keep the node from a file that it needs.</exception>
    private void RequireReachable(string program)
    {
        // A portable daemon is run by a dotnet that may be anywhere.
        string? hidden = ((string[])[program, config.FilePath]).FirstOrDefault(
            path => Hidden.Any(folder => path.StartsWith(folder, StringComparison.Ordinal)));
        if (hidden is not null)
        {
            throw new CommandException(
                ExitCode.Usage,
                $"{hidden} is in a home or temporary directory, which system services cannot access; move it, or add --user");
        }

        if (config.DataDirectory != StateFolder && !config.DataDirectory.StartsWith($"{StateFolder}/", StringComparison.Ordinal))
        {
            throw new CommandException(
                ExitCode.Usage,
                $"system services must store their data in {StateFolder}, but {config.FilePath} specifies {config.DataDirectory}; set data "
                + $"= \"{StateFolder}\" and move the existing data there, or add --user");
        }
    }

    private string[] Arguments(params string[] arguments) => place.IsForUser ? ["--user", .. arguments] : arguments;

    private Task ControlAsync(CancellationToken cancellationToken, params string[] arguments) =>
        ServiceTool.SucceedAsync(place.Program, Arguments(arguments), cancellationToken);
}

/// <summary>Writes units from the one that is in <c>deploy/systemd</c>.</summary>
internal static class SystemdUnit
{
    private const string Template = "wiber@.service";
    private const string Command = "ExecStart";

    /// <summary>What a user's own manager can do; it has no other users to run as, and nothing to hide.</summary>
    private static readonly string[] ForUsers =
    [
        "Description", "StartLimitIntervalSec", "StartLimitBurst", "Type", Command, "ExecReload", "UMask", "TimeoutStartSec",
        "TimeoutStopSec", "Restart", "RestartSec", "RestartPreventExitStatus", "LimitNOFILE", "WantedBy",
    ];

    /// <summary>The unit of one node.</summary>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="isForUser">True for a user's own unit.</param>
    public static string Write(IReadOnlyList<string> command, bool isForUser)
    {
        using var reader = new StreamReader(typeof(SystemdUnit).Assembly.GetManifestResourceStream(Template)!);

        // How to install it by hand stands before the first section.
        IEnumerable<string> lines = reader.ReadToEnd().ReplaceLineEndings("\n").Split('\n').SkipWhile(line => !line.StartsWith('['));
        if (isForUser)
        {
            lines = lines
                .Where(line => line.StartsWith('[') || ForUsers.Contains(line.Split('=')[0]))
                .Select(line => line.StartsWith("WantedBy=", StringComparison.Ordinal) ? "WantedBy=default.target\n" : line);
        }

        string start = $"{Command}={string.Join(' ', command.Select(Quote))}";
        return "# Written by `wiber service install`.\n" + string.Join(
            '\n', lines.Select(line => line.StartsWith($"{Command}=", StringComparison.Ordinal) ? start : line));
    }

    /// <summary>A word of a command line as systemd.service(5) reads it.</summary>
    private static string Quote(string word)
    {
        string escaped = word.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("%", "%%", StringComparison.Ordinal).Replace("$", "$$", StringComparison.Ordinal);
        return escaped == word && !word.Any(char.IsWhiteSpace) ? word : $"\"{escaped}\"";
    }
}
