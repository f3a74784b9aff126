using System.Diagnostics;
using System.Text.RegularExpressions;

using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Services;

/// <summary>Nodes as services of Windows, <c>wiber@n1</c> and so on, which run as LocalService.</summary>
internal sealed partial class WindowsServices(ClusterConfig config) : NodeServices
{
    private const string Control = "sc.exe";
    private const string Rights = "icacls.exe";
    private const string Stopped = "STOPPED";
    private const string Running = "RUNNING";
    private const string Account = @"NT AUTHORITY\LocalService";

    /// <summary>The same account, whatever the language of the system calls it.</summary>
    private const string AccountId = "*S-1-5-19";

    private static readonly TimeSpan StatePoll = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(30);

    private static string Programs => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData), "Wiber", "services");

    public override string NameOf(NodeConfig node) => $"wiber@{node.Id}";

    public override string Describe(NodeConfig node) => $"rem {DescribeCopy(ProgramsOf(node))}\n" + string.Concat(
        ListCommands(node, isNew: true).Append([Control, .. RestartsOf(node)]).Select(command => $"{CommandLineOf(command)}\n"));

    public override async Task InstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        RequireAdministrator();
        bool isNew = await FindStateAsync(node, cancellationToken) is null;
        if (!isNew)
        {
            await StopAsync(node, cancellationToken);
        }

        NodeExecutable.CopyTo(NodeExecutable.Locate(), ProgramsOf(node));
        Directory.CreateDirectory(config.DataDirectory);
        foreach (string[] command in ListCommands(node, isNew))
        {
            await ServiceTool.SucceedAsync(command[0], command[1..], cancellationToken);
        }

        if (await WaitWhileChangingAsync(node, cancellationToken) != Running)
        {
            throw new CommandException(
                ExitCode.Failed, $"{NameOf(node)} failed to start: {LastWords.Of(Path.Combine(config.DataDirectory, node.Id))}");
        }

        await ServiceTool.SucceedAsync(Control, RestartsOf(node), cancellationToken);
    }

    public override async Task<bool> UninstallAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (await FindStateAsync(node, cancellationToken) is null)
        {
            return false;
        }

        RequireAdministrator();
        await StopAsync(node, cancellationToken);
        await ServiceTool.SucceedAsync(Control, ["delete", NameOf(node)], cancellationToken);
        if (Directory.Exists(ProgramsOf(node)))
        {
            SharedFile.DeleteFolder(ProgramsOf(node));
        }

        return true;
    }

    public override async Task<string?> FindStateAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        // The words before the colons are in the language of the system, the state is not.
        ServiceTool query = await ServiceTool.RunAsync(Control, ["query", NameOf(node)], cancellationToken);
        return query.ExitCode == 0 && State().Match(query.Text) is { Success: true } match ? match.Groups[1].Value : null;
    }

    private static void RequireAdministrator()
    {
        if (!Environment.IsPrivilegedProcess)
        {
            throw new CommandException(
                ExitCode.Failed, "changing services requires administrator rights; run the command in an elevated terminal");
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

    private string ProgramsOf(NodeConfig node) => Path.Combine(Programs, node.Id);

    private IEnumerable<string[]> ListCommands(NodeConfig node, bool isNew)
    {
        string name = NameOf(node);
        ProcessStartInfo start = NodeExecutable.StartOf(
            Path.Combine(ProgramsOf(node), Path.GetFileName(NodeExecutable.Locate())));
        string program = CommandLineOf(
        [
            start.FileName, .. start.ArgumentList,
            "--id", node.Id, "--config", config.FilePath, "--data-root", config.DataDirectory, "--service",
        ]);
        yield return [Rights, config.DataDirectory, "/grant", $"{AccountId}:(OI)(CI)M", "/Q"];

        // A file that takes the place of cluster.toml has the rights that its folder gives.
        yield return [Rights, Path.GetDirectoryName(config.FilePath)!, "/grant", $"{AccountId}:(OI)(NP)RX", "/Q"];
        yield return
        [
            Control, isNew ? "create" : "config", name, "binPath=", program, "start=", "auto", "obj=", Account,
            "DisplayName=", $"Wiber node {node.Id} of {config.Name}",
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
            if (await WaitWhileChangingAsync(node, deadline.Token) == Running)
            {
                await ServiceTool.SucceedAsync(Control, ["stop", NameOf(node)], deadline.Token);
            }

            while (await WaitWhileChangingAsync(node, deadline.Token) != Stopped)
            {
                await Task.Delay(StatePoll, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(ExitCode.Failed,
                $"the Windows service {NameOf(node)} did not stop within {StopPatience.TotalSeconds:0} s");
        }
    }

    /// <summary>Waits while the service starts or stops, and answers how it is then.</summary>
    private async Task<string?> WaitWhileChangingAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        string? state;
        while ((state = await FindStateAsync(node, cancellationToken))?.EndsWith("_PENDING", StringComparison.Ordinal) == true)
        {
            await Task.Delay(StatePoll, cancellationToken);
        }

        return state;
    }
}
