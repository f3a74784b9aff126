using System.CommandLine;
using System.CommandLine.Help;
using Wiber.PowerShell;
using Wiber.PowerShell.Help;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.FrontEndTests.Module;

/// <summary>
/// Goal: the module does everything that the CLI does. Method: every command has a row that names its cmdlets, and every option
/// and argument is a parameter of one of them, with the same name unless the row renames it. A new command or option fails here.
/// </summary>
public sealed class ParityTests
{
    /// <summary>
    /// For each command: its cmdlets, then OPTION=Parameter, or OPTION=Cmdlet for an option that selects a cmdlet.
    /// </summary>
    private static readonly Dictionary<string, string> Counterparts = new()
    {
        [""] = "Get-WiberCluster --token-file=Token",
        ["up"] = "Start-WiberCluster Show-WiberDashboard --monitor=Show-WiberMonitor --web=Show-WiberDashboard",
        ["down"] = "Stop-WiberCluster",
        ["start"] = "Start-WiberNode",
        ["stop"] = "Stop-WiberNode",
        ["kill"] = "Stop-WiberNode",
        ["restart"] = "Restart-WiberNode Restart-WiberCluster --rolling=Restart-WiberCluster --with=Command",
        ["reload"] = "Update-WiberConfiguration",
        ["cut"] = "Disconnect-WiberNode",
        ["slow"] = "Limit-WiberNode",
        ["skew"] = "Set-WiberClock",
        ["heal"] = "Connect-WiberNode",
        ["fault add"] = "Add-WiberFault --hold=Run",
        ["fault run"] = "Add-WiberFault PROGRAM=Run",
        ["fault verify"] = "Assert-WiberDelivery --results=Result --within=Timeout",
        ["fault clear"] = "Clear-WiberFault --within=Timeout",
        ["node add"] = "Add-WiberNode --host=HostName",
        ["node remove"] = "Remove-WiberNode",
        ["node list"] = "Get-WiberNode",
        ["status"] = "Get-WiberCluster Get-WiberNode",
        ["monitor"] = "Show-WiberMonitor --yes=Force",
        ["gateway"] = "Show-WiberDashboard",
        ["send"] = "Send-WiberMessage TEXT=InputObject --file=InputObject --null=InputObject --ndjson=InputObject",
        ["receive"] = "Receive-WiberMessage --max=MaxMessages --follow=Wait",
        ["history"] = "Get-WiberMessage N=Last",
        ["request"] = "Invoke-WiberRequest TEXT=InputObject --within=TimeoutSeconds",
        ["run"] = "Register-WiberHandler PROGRAM=ScriptBlock --latest=From --dead-topic=DeadLetterTopic --reply=Send-WiberReply",
        ["dead list"] = "Get-WiberDeadLetter",
        ["dead show"] = "Get-WiberDeadLetter OFFSET=From",
        ["dead send-back"] = "Get-WiberDeadLetter Restore-WiberDeadLetter OFFSET=From --all=InputObject",
        ["topics"] = "Get-WiberTopic",
        ["topics list"] = "Get-WiberTopic",
        ["topics create"] = "New-WiberTopic --retention-age=Retention --max-message-bytes=MessageBytesMax",
        ["topics describe"] = "Get-WiberTopic",
        ["topics alter"] = "Set-WiberTopic --retention-age=Retention --max-message-bytes=MessageBytesMax",
        ["topics delete"] = "Remove-WiberTopic",
        ["groups"] = "Get-WiberConsumerGroup",
        ["groups list"] = "Get-WiberConsumerGroup",
        ["groups describe"] = "Get-WiberConsumerGroup",
        ["groups pause"] = "Suspend-WiberConsumerGroup",
        ["groups resume"] = "Resume-WiberConsumerGroup",
        ["queue"] = "Get-WiberConsumerGroup",
        ["queue list"] = "Get-WiberConsumerGroup",
        ["queue pause"] = "Suspend-WiberConsumerGroup QUEUE=Group",
        ["queue resume"] = "Resume-WiberConsumerGroup QUEUE=Group",
        ["queue delete"] = "Remove-WiberConsumerGroup QUEUE=Group",
        ["queue create"] = "New-WiberQueue QUEUE=Name",
        ["queue set"] = "Set-WiberConsumerGroup",
        ["queue history"] = "Get-WiberQueueHistory --since=After",
        ["queue show"] = "Get-WiberConsumerGroup",
        ["queue start"] = "Start-WiberJob Receive-WiberJob TEXT=InputObject --file=InputObject --ndjson=InputObject --content-type=InputObject",
        ["queue run"] = "Register-WiberHandler QUEUE=Topic PROGRAM=ScriptBlock --reply=Send-WiberReply",
        ["jobs"] = "Get-WiberJob --error=ErrorText --max=First --since=After --until=Before",
        ["jobs show"] = "Get-WiberJob JOB=Offset --error=ErrorText --output=Receive-WiberJob --follow=Receive-WiberJob --since=After --until=Before",
        ["jobs cancel"] = "Get-WiberJob Stop-WiberJob JOB=Offset --error=ErrorText --since=After --until=Before",
        ["jobs retry"] = "Get-WiberJob Restart-WiberJob JOB=Offset --error=ErrorText --since=After --until=Before",
        ["jobs wait"] = "Get-WiberJob Wait-WiberJob JOB=Offset --error=ErrorText --within=Timeout --since=After --until=Before",
        ["schedule history"] = "Get-WiberSchedule",
        ["groups reset"] = "Reset-WiberConsumerGroup",
        ["groups delete"] = "Remove-WiberConsumerGroup",
        ["time"] = "Get-WiberTime",
        ["time show"] = "Get-WiberTime",
        ["time rewind"] = "Reset-WiberTimestamp",
        ["time sync"] = "Sync-WiberTime",
        ["time stats"] = "Get-WiberTimeStatistic",
        ["logs"] = "Get-WiberLog",
        ["diagnostics"] = "Export-WiberDiagnostic FILE=Path",
        ["doctor"] = "Test-WiberCluster Register-WiberHandler --watch=Problem --webhook=Problem --webhook-format=Problem "
            + "--webhook-file=Problem PROGRAM=Problem",
        ["reclaim"] = "Optimize-WiberCluster --wait=Timeout",
        ["backup"] = "Backup-WiberCluster FILE=Path",
        ["backup verify"] = "Test-WiberBackup FILE=Path",
        ["backup schedule"] = "Register-WiberBackup DIRECTORY=Path --remove=Unregister-WiberBackup",
        ["restore"] = "Restore-WiberCluster FILE=Path",
        ["bench"] = "Measure-WiberCluster --size=PayloadBytes --producers=Concurrency",
        ["init"] = "New-WiberCluster",
        ["setup"] = "New-WiberCluster HOST=HostName",
        ["bundle"] = "New-WiberBundle --host=HostName",
        ["install"] = "Install-WiberNode BUNDLE=Path",
        ["service install"] = "Install-WiberService",
        ["service upgrade"] = "Update-WiberService",
        ["service uninstall"] = "Uninstall-WiberService",
        ["service status"] = "Get-WiberService",
        ["worker install"] = "Install-WiberWorker Register-WiberHandler PROGRAM=Path --latest=From --dead-topic=DeadLetterTopic "
            + "--queue=Topic --reply=Send-WiberReply --watch=Problem --webhook-format=Problem --webhook-file=Problem",
        ["worker status"] = "Get-WiberWorker",
        ["worker uninstall"] = "Uninstall-WiberWorker",
        ["cert"] = "New-WiberCertificate --write=EnableTls",
        ["cert node"] = "New-WiberCertificate --host=HostName",
        ["cert gateway"] = "New-WiberCertificate --host=HostName",
        ["cert renew"] = "Update-WiberCertificate",
        ["token create"] = "New-WiberToken",
        ["token list"] = "Get-WiberToken",
        ["token rotate"] = "Update-WiberToken",
        ["token revoke"] = "Revoke-WiberToken",
        ["quotas"] = "Get-WiberQuota",
        ["quotas set"] = "Set-WiberQuota --group-members=Members",
        ["quotas release"] = "Clear-WiberUsage",
        ["mirror"] = "Sync-WiberMirror Test-WiberMirror --from=Config --to-token-file=ToToken --check-cutover=Test-WiberMirror",
        ["schedule"] = "Get-WiberSchedule",
        ["schedule list"] = "Get-WiberSchedule",
        ["schedule create"] = "New-WiberSchedule TEXT=Payload",
        ["schedule pause"] = "Suspend-WiberSchedule",
        ["schedule resume"] = "Resume-WiberSchedule",
        ["schedule run"] = "Start-WiberSchedule",
        ["schedule remove"] = "Remove-WiberSchedule",
        ["transactions"] = "Get-WiberTransaction",
        ["transactions abort"] = "Stop-WiberTransaction ID=TransactionalId",
    };

    /// <summary>Options that have the same counterpart in every command, unless a parameter has their own name.</summary>
    private static readonly Dictionary<string, string> CommonNames = new()
    {
        ["--yes"] = "Confirm",
        ["--key-base64"] = "Key",
        ["--header"] = "Headers",
        ["--kafka"] = "Config",
    };

    /// <summary>Commands and options that have no counterpart, and why.</summary>
    private static readonly Dictionary<string, string> Exceptions = new()
    {
        ["--json"] = "cmdlets return objects, which ConvertTo-Json formats",
        ["bench --csv"] = "Export-Csv formats the result",
        ["status --watch"] = "it only repeats the command; Show-WiberMonitor is the live view",
        ["run --max"] = "a handler runs in the background; Receive-WiberMessage -MaxMessages processes a fixed number",
        ["run --payload-file"] = "a script block receives its message as an object, never on standard input",
        ["worker install --payload-file"] = "it is an option of run",
        ["worker install --stdin"] = "it is an option of queue run",
        ["topics --all"] = "Get-WiberTopic * includes the topics of queues",
        ["topics list --all"] = "as for topics",
        ["groups --all"] = "Get-WiberConsumerGroup always includes the queues",
        ["groups list --all"] = "as for groups",
        ["--all"] = "Get-Command lists all cmdlets",
        ["queue run --max"] = "as for run",
        ["queue run --stdin"] = "it is the opposite of run --payload-file",
        ["node accept-loss"] = "it is a last resort on the node's host, and the node reports the exact command",
        ["reclaim --accept-loss"] = "it is a last resort, and doctor reports the exact command",
        ["demo"] = "it is a guided tour of the CLI; the tutorial has the same steps as cmdlets",
    };

    [Fact]
    public void Every_command_and_option_has_a_cmdlet_and_parameter_or_a_reason()
    {
        Dictionary<string, CmdletDescription> cmdlets =
            CmdletReader.ReadAll(typeof(ModuleCleanup).Assembly).ToDictionary(cmdlet => cmdlet.Name);
        RootCommand root = WiberCommandLine.Create(
            new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = TextWriter.Null });
        (string Path, Command Command)[] commands = [.. Flatten("", root)];

        string[] gaps = [.. commands.SelectMany(each => FindGaps(each.Path, each.Command, cmdlets))];

        string[] unexplained = [.. gaps.Except(Exceptions.Keys)];
        Assert.True(unexplained.Length == 0, $"no cmdlet or parameter for: {string.Join("; ", unexplained)}");
        Assert.Empty(Exceptions.Keys.Except(gaps));
        Assert.Empty(Counterparts.Keys.Except(commands.Select(each => each.Path)));
    }

    /// <summary>Returns the root, and every command that does something itself.</summary>
    private static IEnumerable<(string Path, Command Command)> Flatten(string path, Command command) => command.Subcommands
        .Where(each => !each.Hidden)
        .SelectMany(each => Flatten($"{path} {each.Name}".Trim(), each))
        .Concat(command is RootCommand || command.Action is not null ? [(path, command)] : []);

    private static IEnumerable<string> FindGaps(string path, Command command, Dictionary<string, CmdletDescription> cmdlets)
    {
        string[][] row = [.. (Counterparts.GetValueOrDefault(path) ?? "").Split(' ').Select(word => word.Split('='))];
        CmdletDescription?[] own = [.. row.Where(word => word.Length == 1).Select(word => cmdlets.GetValueOrDefault(word[0]))];
        if (own.Contains(null))
        {
            return [path];
        }

        var known = new HashSet<string>(cmdlets.Keys, StringComparer.OrdinalIgnoreCase);
        known.UnionWith(own.SelectMany(cmdlet => cmdlet!.Parameters).SelectMany(each => each.Aliases.Append(each.Name)));
        known.UnionWith(own.Any(cmdlet => cmdlet!.SupportsShouldProcess) ? ["Confirm"] : []);
        Dictionary<string, string> renamed = row.Where(word => word.Length == 2).ToDictionary(word => word[0], word => word[1]);
        return command.Options.Where(option => option is not (HelpOption or VersionOption))
            .Concat<Symbol>(command.Arguments)
            .Where(symbol => !symbol.Hidden)
            .Select(symbol => symbol.Name)
            .Where(name => !known.Contains(renamed.GetValueOrDefault(name) ?? name.Replace("-", "", StringComparison.Ordinal))
                && !known.Contains(CommonNames.GetValueOrDefault(name, "")))
            .Select(name => $"{path} {name}".Trim());
    }
}
