using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using Microsoft.Win32;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;

namespace Wiber.Client.Services;

/// <summary>Runs nodes as Windows services, such as <c>wiber@n1</c>, under the account LocalService.</summary>
[SupportedOSPlatform("windows")]
internal sealed partial class WindowsServices(ClusterConfig config) : ServiceManager(config)
{
    private const string Control = "sc.exe";
    private const string Rights = "icacls.exe";
    private const string Stopped = "STOPPED";
    private const string Running = "RUNNING";
    private const string Account = @"NT AUTHORITY\LocalService";

    /// <summary>The same account, whatever the language of the system calls it.</summary>
    private const string AccountId = "*S-1-5-19";

    private const string SystemId = "*S-1-5-18";
    private const string AdministratorsId = "*S-1-5-32-544";

    private static readonly TimeSpan StatePoll = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(30);

    public override string Describe(NodeConfig node) => $"rem {DescribeCopy(ProgramsOf(node))}\n" + string.Concat(
        ListCommands(node, isNew: true).Append([Control, .. RestartsOf(node)]).Select(command => $"{CommandLineOf(command)}\n"));

    public override async Task InstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        RequireInstallable(node);
        bool isNew = await FindStateAsync(node, cancellationToken).ConfigureAwait(false) is null;
        if (!isNew)
        {
            await StopAsync(node, cancellationToken).ConfigureAwait(false);
        }

        NodeExecutable.CopyTo(NodeExecutable.Locate(), ProgramsOf(node));
        Directory.CreateDirectory(Config.DataDirectory);
        foreach (string[] command in ListCommands(node, isNew))
        {
            await ServiceTool.SucceedAsync(command[0], command[1..], cancellationToken).ConfigureAwait(false);
        }

        if (await WaitWhileChangingAsync(node, cancellationToken).ConfigureAwait(false) != Running)
        {
            throw new SetupException($"{NameOf(node)} failed to start: {LastWords.Of(Path.Combine(Config.DataDirectory, node.Id))}");
        }

        await ServiceTool.SucceedAsync(Control, RestartsOf(node), cancellationToken).ConfigureAwait(false);
        Delete(ReleasedProgramsOf(node));
    }

    public override async Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (await FindStateAsync(node, cancellationToken).ConfigureAwait(false) is null)
        {
            return false;
        }

        RequireAdministrator();
        await StopAsync(node, cancellationToken).ConfigureAwait(false);
        string[] programs = [ProgramsOf(node), ReleasedProgramsOf(node)];
        await ServiceTool.SucceedAsync(Control, ["delete", NameOf(node)], cancellationToken).ConfigureAwait(false);
        Array.ForEach(programs, Delete);
        return true;
    }

    public override async Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        // The words before the colons are in the language of the system, the state is not.
        ServiceTool query = await ServiceTool.RunAsync(Control, ["query", NameOf(node)], cancellationToken).ConfigureAwait(false);
        return query.ExitCode == 0 && State().Match(query.Text) is { Success: true } match ? match.Groups[1].Value : null;
    }

    internal override void RequireInstallable(NodeConfig node)
    {
        base.RequireInstallable(node);
        RequireAdministrator();
    }

    /// <summary>From the registry, because sc.exe prints paths in the console's code page.</summary>
    private protected override string? FindCommandLine(string service) =>
        Registry.GetValue($@"HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\{service}", "ImagePath", null) as string;

    private protected override IEnumerable<string> SpellingsOf(string word) => [CommandLineOf([word])];

    private static void Delete(string folder)
    {
        if (Directory.Exists(folder))
        {
            SharedFile.DeleteFolder(folder);
        }
    }

    private static void RequireAdministrator()
    {
        if (!Environment.IsPrivilegedProcess)
        {
            throw new SetupException("changing services requires administrator rights; run the command in an elevated terminal");
        }
    }

    /// <summary>One text that a program takes apart into the same words: backslashes mean themselves, but not before a quotation mark.</summary>
    private static string CommandLineOf(string[] command) => string.Join(' ', command.Select(word =>
        word.Length > 0 && !word.Any(letter => char.IsWhiteSpace(letter) || letter == '"')
            ? word
            : $"\"{BeforeQuote().Replace(word, "$1$1").Replace("\"", "\\\"", StringComparison.Ordinal)}\""));

    [GeneratedRegex(@"(\\+)(?=""|$)")]
    private static partial Regex BeforeQuote();

    [GeneratedRegex(@":\s*\d\s+([A-Z_]+)")]
    private static partial Regex State();

    /// <summary>Only administrators can write under Program Files, so no other user can plant a library next to the program.</summary>
    private string ProgramsOf(NodeConfig node) => ProgramsUnder(Environment.SpecialFolder.ProgramFiles, node);

    /// <summary>Where releases up to 0.2.0 copied the program.</summary>
    private string ReleasedProgramsOf(NodeConfig node) => ProgramsUnder(Environment.SpecialFolder.CommonApplicationData, node);

    private string ProgramsUnder(Environment.SpecialFolder folder, NodeConfig node) =>
        Path.Combine(Environment.GetFolderPath(folder), "Wiber", "services", InstanceOf(node));

    private IEnumerable<string[]> ListCommands(NodeConfig node, bool isNew)
    {
        string name = NameOf(node);
        ProcessStartInfo start = NodeExecutable.StartOf(
            Path.Combine(ProgramsOf(node), Path.GetFileName(NodeExecutable.Locate())));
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

        yield return
        [
            Control, isNew ? "create" : "config", name, "binPath=", program, "start=", "auto", "obj=", Account,
            "DisplayName=", $"Wiber node {node.Id} of {Config.Name}",
        ];
        yield return [Control, "start", name];
    }

    private string[] RestartsOf(NodeConfig node) =>
        ["failure", NameOf(node), "reset=", "60", "actions=", "restart/1000/restart/1000/restart/10000"];

    private async Task StopAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(StopPatience);
        try
        {
            if (await WaitWhileChangingAsync(node, deadline.Token).ConfigureAwait(false) == Running)
            {
                await ServiceTool.SucceedAsync(Control, ["stop", NameOf(node)], deadline.Token).ConfigureAwait(false);
            }

            while (await WaitWhileChangingAsync(node, deadline.Token).ConfigureAwait(false) != Stopped)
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
