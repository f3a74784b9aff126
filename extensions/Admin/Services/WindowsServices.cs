using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Services;

/// <summary>Runs nodes as Windows services, such as <c>wiber@n1</c>, under the account LocalService.</summary>
[SupportedOSPlatform("windows")]
internal sealed partial class WindowsServices(ClusterConfig config) : ServiceManager(config)
{
    internal const string NotElevated = "changing services requires administrator rights; run the command in an elevated terminal";

    private const string Control = "sc.exe";
    private const string Rights = "icacls.exe";
    private const string Stopped = "STOPPED";
    private const string Running = "RUNNING";

    /// <summary>ERROR_SERVICE_NEVER_STARTED, the exit code of a service that has not run since the boot.</summary>
    private const string NeverStarted = "1077";

    private const string Account = @"NT AUTHORITY\LocalService";

    /// <summary>The same account, whatever the language of the system calls it.</summary>
    private const string AccountId = "*S-1-5-19";

    private const string SystemId = "*S-1-5-18";
    private const string AdministratorsId = "*S-1-5-32-544";

    private static readonly TimeSpan StatePoll = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(30);

    internal override string? MissingPrivileges => Environment.IsPrivilegedProcess ? null : NotElevated;

    private protected override string MarkerFolder => MemberMarker.WindowsFolder;

    public override string Describe(NodeConfig node) => $"rem {DescribeCopy(ProgramsOf(node))}\n" + string.Concat(
        ListCommands(node, isNew: true).Append([Control, .. RestartsOf(node)]).Select(command => $"{CommandLineOf(command)}\n"));

    public override async Task InstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        RequireInstallable(node);
        var program = StagedProgram.Create(Program, ProgramsOf(node));
        bool isNew = await FindStateAsync(node, cancellationToken).ConfigureAwait(false) is null;
        if (!isNew)
        {
            await StopAsync(node, cancellationToken).ConfigureAwait(false);
        }

        await StopDetachedAsync(node, cancellationToken).ConfigureAwait(false);
        program.Commit();
        Directory.CreateDirectory(Config.DataDirectory);
        if (Directory.Exists(node.DataDirectory))
        {
            WindowsAcl.RemoveAllUsers(node.DataDirectory);
        }

        foreach (string[] command in ListCommands(node, isNew))
        {
            await ServiceTool.SucceedAsync(command[0], command[1..], cancellationToken).ConfigureAwait(false);
        }

        try
        {
            await WaitForStartAsync(node, token => RequireRunningAsync(node, token), InstallTimeout, cancellationToken)
                .ConfigureAwait(false);
        }
        finally
        {
            await ServiceTool.SucceedAsync(Control, RestartsOf(node), CancellationToken.None).ConfigureAwait(false);
        }
    }

    public override async Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (await FindStateAsync(node, cancellationToken).ConfigureAwait(false) is null)
        {
            return false;
        }

        RequirePrivileges();
        await StopAsync(node, cancellationToken).ConfigureAwait(false);
        MarkerOf(node).Delete();
        string programs = ProgramsOf(node);
        await ServiceTool.SucceedAsync(Control, ["delete", NameOf(node)], cancellationToken).ConfigureAwait(false);
        SharedFile.DeleteFolderIfExists(programs);
        return true;
    }

    public override async Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken) =>
        (await QueryAsync(NameOf(node), cancellationToken).ConfigureAwait(false)).State;

    internal override async Task<string?> FindFailureAsync(NodeConfig node, CancellationToken cancellationToken) =>
        (await QueryAsync(NameOf(node), cancellationToken).ConfigureAwait(false)).HasFailed
            ? $"{NameOf(node)} has failed: {ExitReason.Describe(node.DataDirectory)}"
            : null;

    /// <summary>The state is null if there is no such service.</summary>
    internal static async Task<(string? State, bool HasFailed)> QueryAsync(string service, CancellationToken cancellationToken)
    {
        // The words before the colons are in the language of the system, the state is not.
        ServiceTool query = await ServiceTool.RunAsync(Control, ["query", service], cancellationToken).ConfigureAwait(false);
        string? state = query.ExitCode == 0 && State().Match(query.Text) is { Success: true } match ? match.Groups[1].Value : null;
        return (state, state == Stopped && ExitCode().Match(query.Text).Groups[1].Value is not ("" or "0" or NeverStarted));
    }

    internal override void RequireInstallable(NodeConfig node)
    {
        base.RequireInstallable(node);
        RequirePrivileges();
    }

    internal override IDailyJob OpenJob(string name) => new WindowsTask(name);

    private protected override InstalledService? Read(string service) => WindowsServiceRegistry.Read(service);

    private protected override async Task LaunchAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (await WaitWhileChangingAsync(node, cancellationToken).ConfigureAwait(false) != Running)
        {
            await ServiceTool.SucceedAsync(Control, ["start", NameOf(node)], cancellationToken).ConfigureAwait(false);
        }

        await RequireRunningAsync(node, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>One text that a program takes apart into the same words: backslashes mean themselves, but not before a quotation mark.</summary>
    internal static string CommandLineOf(string[] command) => string.Join(' ', command.Select(word =>
        word.Length > 0 && !word.Any(letter => char.IsWhiteSpace(letter) || letter == '"')
            ? word
            : $"\"{CommandWords.BeforeQuote().Replace(word, "$1$1").Replace("\"", "\\\"", StringComparison.Ordinal)}\""));

    [GeneratedRegex(@":\s*(\d+)\s+\(0x")]
    private static partial Regex ExitCode();

    [GeneratedRegex(@":\s*\d\s+([A-Z_]+)")]
    private static partial Regex State();

    /// <summary>Only administrators can write under Program Files, so no other user can plant a library next to the program.</summary>
    private string ProgramsOf(NodeConfig node) =>
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.ProgramFiles), "Wiber", "services", InstanceOf(node));

    private IEnumerable<string[]> ListCommands(NodeConfig node, bool isNew)
    {
        string name = NameOf(node);
        ProcessStartInfo start = NodeExecutable.StartOf(
            Path.Combine(ProgramsOf(node), Path.GetFileName(Program)));
        string program = CommandLineOf([start.FileName, .. start.ArgumentList, .. ArgumentsOf(node), "--service"]);
        if (Config.DataDirectory.StartsWith($@"{Path.GetDirectoryName(SystemConfigPath)}\", StringComparison.OrdinalIgnoreCase))
        {
            // All users can read what is under ProgramData.
            yield return
            [
                Rights, Config.DataDirectory, "/inheritance:r",
                "/grant", $"{SystemId}:(OI)(CI)F", $"{AdministratorsId}:(OI)(CI)F", "/Q",
            ];
        }

        yield return [Rights, Config.DataDirectory, "/grant", $"{AccountId}:(OI)(CI)M", "/Q"];
        if (Directory.Exists(node.DataDirectory))
        {
            // A node's folder may have its own ACL, which inherits nothing.
            yield return [Rights, node.DataDirectory, "/grant", $"{AccountId}:(OI)(CI)M", "/Q"];
        }

        // A file that takes the place of cluster.toml has the rights that its folder gives.
        yield return [Rights, Path.GetDirectoryName(Config.FilePath)!, "/grant", $"{AccountId}:(OI)(NP)RX", "/Q"];
        foreach (string file in SecretsOf(node).Append(Config.Tls?.Authority).OfType<string>())
        {
            yield return [Rights, file, "/grant", $"{AccountId}:R", "/Q"];
        }

        if (Config.Tls is not null)
        {
            // A renewal creates a file next to the certificate, and renames it.
            string certificate = Config.CertificateFilesOf(node).Certificate;
            yield return [Rights, certificate, "/grant", $"{AccountId}:M", "/Q"];
            yield return [Rights, Path.GetDirectoryName(certificate)!, "/grant", $"{AccountId}:(RX,WD)", "/Q"];
        }

        // An upgrade keeps the account and the start type that an administrator has chosen.
        if (isNew || CommandLineOf([.. FindRecord(node)?.Command ?? []]) != program)
        {
            yield return
            [
                Control, isNew ? "create" : "config", name, "binPath=", program, "start=", "auto", "obj=", Account,
                "DisplayName=", $"Wiber node {node.Id} of {Config.Name}",
            ];
        }

        yield return [Control, "start", name];
    }

    private string[] RestartsOf(NodeConfig node) =>
        ["failure", NameOf(node), "reset=", "60", "actions=", "restart/1000/restart/1000/restart/10000"];

    /// <summary>The service also runs while its node is waiting for its address.</summary>
    private async Task RequireRunningAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        while (await WaitWhileChangingAsync(node, cancellationToken).ConfigureAwait(false) == Running)
        {
            if (FindRecord(node)?.FindProcess(node)?.Url is not null)
            {
                return;
            }

            await Task.Delay(StatePoll, cancellationToken).ConfigureAwait(false);
        }

        throw new SetupException($"{NameOf(node)} failed to start: {ExitReason.Describe(node.DataDirectory)}");
    }

    internal override async Task StopAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(StopPatience);
        NodePidFile? process = FindRecord(node)?.FindProcess(node) is { } found && !found.IsDetached() ? found : null;
        try
        {
            if (await WaitWhileChangingAsync(node, deadline.Token).ConfigureAwait(false) == Running)
            {
                await ServiceTool.SucceedAsync(Control, ["stop", NameOf(node)], deadline.Token).ConfigureAwait(false);
            }

            // The process locks its program until it exits, which is after it has reported the stop.
            while (await WaitWhileChangingAsync(node, deadline.Token).ConfigureAwait(false) != Stopped || process?.IsCurrent() == true)
            {
                await Task.Delay(StatePoll, deadline.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SetupException($"the Windows service {NameOf(node)} did not stop within {StopPatience.TotalSeconds:0} s");
        }
    }

    /// <summary>Waits while the service starts or stops, and answers how it is then.</summary>
    private async Task<string?> WaitWhileChangingAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        string? state;
        while ((state = await FindStateAsync(node, cancellationToken).ConfigureAwait(false))?.EndsWith("_PENDING", StringComparison.Ordinal) == true)
        {
            await Task.Delay(StatePoll, cancellationToken).ConfigureAwait(false);
        }

        return state;
    }
}
