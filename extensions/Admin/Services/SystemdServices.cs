using System.Diagnostics;
using System.Runtime.Versioning;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Protocol.Files;

namespace Wiber.Admin.Services;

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

    internal override string? MissingPrivileges => place.MissingPrivileges;

    private protected override string MarkerFolder => $"{(IsForUser ? place.Programs : StateFolder)}-markers";

    /// <summary>What system units may write (StateDirectory=).</summary>
    private string StateFolder => $"{place.Root}/var/lib/wiber";

    private bool IsForUser => place.IsForUser;

    private bool IsInStateFolder => $"{Config.DataDirectory}/".StartsWith($"{StateFolder}/", StringComparison.Ordinal);

    public override string Describe(NodeConfig node)
    {
        RequireReachable(node);
        return $"# {Path.Combine(place.Folder, FileOf(node))}\n# {DescribeCopy(ProgramsOf(node))}\n{UnitOf(node)}";
    }

    public override async Task InstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        RequireInstallable(node);
        var program = StagedProgram.Create(Program, ProgramsOf(node));
        if (!place.IsForUser)
        {
            await FindOrCreateAccountAsync(cancellationToken).ConfigureAwait(false);
        }

        string? state = await FindStateAsync(node, cancellationToken).ConfigureAwait(false);
        if (state == "activating")
        {
            // The processes of a crash loop would keep the owner of the data from being corrected.
            await StopAsync(node, cancellationToken).ConfigureAwait(false);
        }

        place.Write(FileOf(node), UnitOf(node));
        await StopDetachedAsync(node, cancellationToken).ConfigureAwait(false);
        await AssignDataAsync(node, [], cancellationToken).ConfigureAwait(false);
        await place.EnableAsync(NameOf(node), cancellationToken).ConfigureAwait(false);
        if (state == "active")
        {
            // A node that is not native loads its assemblies on demand, even while it stops.
            await StopAsync(node, cancellationToken).ConfigureAwait(false);
        }

        program.Commit();
        await WaitForStartAsync(node, token => LaunchAsync("restart", node, token), InstallTimeout, cancellationToken)
            .ConfigureAwait(false);
    }

    public override async Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (FindRecord(node) is null)
        {
            return false;
        }

        RequirePrivileges();
        string programs = ProgramsOf(node);
        MemberMarker marker = MarkerOf(node);
        await place.RemoveAsync(NameOf(node), [FileOf(node)], cancellationToken).ConfigureAwait(false);
        marker.Delete();
        SharedFile.DeleteFolderIfExists(programs);
        if (!place.IsForUser && Directory.Exists(node.DataDirectory))
        {
            // Root starts no node on the data of another account.
            await ChangeOwnerAsync(["-R", "0", node.DataDirectory], cancellationToken).ConfigureAwait(false);
        }

        return true;
    }

    public override async Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken) =>
        FindRecord(node) is null
            ? null
            : (await place.TryControlAsync(cancellationToken, "is-active", NameOf(node)).ConfigureAwait(false)).Text;

    internal override async Task<string?> FindFailureAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        bool hasFailed = await FindStateAsync(node, cancellationToken).ConfigureAwait(false) switch
        {
            null or "active" or "inactive" => false,
            "failed" => true,

            // A unit in a crash loop is "activating".
            _ => await place.ControlAsync(cancellationToken, "show", "--property=Result", "--value", NameOf(node))
                .ConfigureAwait(false) != "success",
        };
        if (!hasFailed)
        {
            return null;
        }

        // A start that fails before the node owns its folder leaves the previous record, and reports only to the journal.
        string recorded = ExitReason.TryRead(node.DataDirectory) is { IsFailure: true } exit ? $" (last recorded error: {exit.Message})" : "";
        return $"{NameOf(node)} has failed{recorded}; see {place.DescribeJournal(NameOf(node))}";
    }

    internal override Task StopAsync(NodeConfig node, CancellationToken cancellationToken) =>
        place.ControlAsync(cancellationToken, "stop", NameOf(node));

    internal override Task AssignDataAsync(NodeConfig node, CancellationToken cancellationToken) =>
        AssignDataAsync(node, ["--from=0"], cancellationToken);

    internal override IDailyJob OpenJob(string name) => new SystemdTimer(place, name);

    internal override void RequireInstallable(NodeConfig node)
    {
        base.RequireInstallable(node);
        RequireReachable(node);
        if (Find(Config, node) is SystemdServices other && other.IsForUser != IsForUser && FindRecord(node) is null)
        {
            throw SetupException.InvalidInput(
                $"{node.Id} already has a {(IsForUser ? "system" : "per-user")} service, {other.NameOf(node)}; uninstall it first");
        }

        if (MissingPrivileges is { } problem)
        {
            throw new SetupException(FindRecord(node) is null ? $"{problem}, or add --user for a per-user service" : problem);
        }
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

        SyncOwners([.. secrets, Config.FilePath, Config.Tls.Authority, certificate, folder]);
    }

    private protected override InstalledService? Read(string service) => place.Read(service);

    private protected override Task LaunchAsync(NodeConfig node, CancellationToken cancellationToken) =>
        LaunchAsync("start", node, cancellationToken);

    /// <summary>Owners and modes are not durable until their inode is synced, which works alike for files and directories.</summary>
    private static void SyncOwners(string[] paths) => Array.ForEach(paths, DurableFile.SyncFolderIfSupported);

    private async Task LaunchAsync(string verb, NodeConfig node, CancellationToken cancellationToken)
    {
        if ((await place.TryControlAsync(cancellationToken, verb, NameOf(node)).ConfigureAwait(false)).ExitCode != 0)
        {
            // After a crash loop, systemd's rate limit rejects manual starts too.
            await place.TryControlAsync(cancellationToken, "reset-failed", NameOf(node)).ConfigureAwait(false);
            await place.ControlAsync(cancellationToken, verb, NameOf(node)).ConfigureAwait(false);
        }
    }

    private async Task AssignDataAsync(NodeConfig node, string[] filter, CancellationToken cancellationToken)
    {
        // chown fails if a running node deletes a file meanwhile.
        if (Environment.IsPrivilegedProcess && FindRecord(node) is { Account: { } account } service
            && service.DataDirectoryOf(node) is var folder && Directory.Exists(folder) && service.FindProcess(node) is null)
        {
            (string user, string group) = await FindAccountAsync(account, cancellationToken).ConfigureAwait(false);
            string owner = $"{user}:{group}";
            if (folder.StartsWith($"{StateFolder}/", StringComparison.Ordinal))
            {
                await ChangeOwnerAsync([.. filter, owner, Path.GetDirectoryName(folder)!], cancellationToken).ConfigureAwait(false);
            }

            await ChangeOwnerAsync([.. filter, "-R", owner, folder], cancellationToken).ConfigureAwait(false);
            SyncOwners([folder]);
        }
    }

    private async Task<(string User, string Group)> FindOrCreateAccountAsync(CancellationToken cancellationToken)
    {
        if ((await ServiceTool.RunAsync(place.Tool("id"), ["-u", Account], cancellationToken).ConfigureAwait(false)).ExitCode != 0)
        {
            await ServiceTool.SucceedAsync(
                place.Tool("useradd"),
                ["--system", "--user-group", "--home-dir", StateFolder, "--shell", "/usr/sbin/nologin", Account],
                cancellationToken).ConfigureAwait(false);
        }

        return await FindAccountAsync(Account, cancellationToken).ConfigureAwait(false);
    }

    private async Task<(string User, string Group)> FindAccountAsync(string name, CancellationToken cancellationToken) => (
        await ServiceTool.SucceedAsync(place.Tool("id"), ["-u", name], cancellationToken).ConfigureAwait(false),
        await ServiceTool.SucceedAsync(place.Tool("id"), ["-g", name], cancellationToken).ConfigureAwait(false));

    /// <summary>Never follows a link, which the service account could have planted.</summary>
    private Task<string> ChangeOwnerAsync(string[] arguments, CancellationToken cancellationToken) =>
        ServiceTool.SucceedAsync(place.Tool("chown"), ["-h", .. arguments], cancellationToken);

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

    private string FileOf(NodeConfig node) => $"{NameOf(node)}.service";

    private string ProgramsOf(NodeConfig node) => Path.Combine(place.Programs, InstanceOf(node));

    private ProcessStartInfo StartOf(NodeConfig node) =>
        NodeExecutable.StartOf(Path.Combine(ProgramsOf(node), Path.GetFileName(Program)));

    private string UnitOf(NodeConfig node)
    {
        ProcessStartInfo start = StartOf(node);

        // A renewal replaces the certificate file.
        string? writable = Config.Tls is null ? null : Path.GetDirectoryName(Config.CertificateFilesOf(node).Certificate);
        return SystemdUnit.Write(
            [start.FileName, .. start.ArgumentList, .. ArgumentsOf(node)], place.IsForUser, writable, node.DataDirectory, MarkerFolder);
    }
}
