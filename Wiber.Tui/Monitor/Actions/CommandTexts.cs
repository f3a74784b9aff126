using System.Globalization;
using Wiber.Client.Text;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>What the monitor does, as lines that do the same from a shell.</summary>
internal static class CommandTexts
{
    /// <summary>A command as it would be done now; null for what concerns the monitor alone.</summary>
    public static CommandText? Of(MonitorState state, MonitorCommand command) => command switch
    {
        MonitorCommand.StartAll => StartAll(state.Cluster),
        MonitorCommand.StopAll => StopAll(state.Cluster),
        >= MonitorCommand.KillNode and <= MonitorCommand.TransferLeader => Steer(state.Cluster, command, state.Focused),
        MonitorCommand.Publish => Text(state.Cluster, "wiber send TOPIC TEXT", "Send-WiberMessage TOPIC TEXT"),
        MonitorCommand.BrowseTopics => Topics(state.Cluster),
        MonitorCommand.BrowseQueues => Text(state.Cluster, "wiber queue list", "Get-WiberQueue"),
        MonitorCommand.BrowseCauses => Text(state.Cluster, "wiber jobs --by-error", "Get-WiberJob -ByError"),
        MonitorCommand.FindJob => Text(state.Cluster, "wiber jobs --search TEXT", "Get-WiberJob -Search TEXT"),
        MonitorCommand.BrowseGroups => Groups(state.Cluster),
        MonitorCommand.ShowProblems => Text(state.Cluster, "wiber doctor", "Test-WiberCluster"),
        MonitorCommand.BrowseSchedules => Text(state.Cluster, "wiber schedule", "Get-WiberSchedule"),
        MonitorCommand.BrowseDeadLetters => Text(state.Cluster, "wiber dead list TOPIC", "Get-WiberDeadLetter TOPIC"),
        MonitorCommand.ToggleFollow => Logs(state.Cluster, state.Focused.Id),
        _ => null,
    };

    /// <summary>Steering a node.</summary>
    public static CommandText Steer(ClusterFacts cluster, MonitorCommand command, NodeState node) => command switch
    {
        MonitorCommand.KillNode => Text(cluster, $"wiber kill {node.Id}", $"Stop-WiberNode {node.Id} -Force"),
        MonitorCommand.StopNode => Text(cluster, $"wiber stop {node.Id}", $"Stop-WiberNode {node.Id}"),
        MonitorCommand.StartNode => Text(cluster, $"wiber start {node.Id}", $"Start-WiberNode {node.Id}"),
        MonitorCommand.RestartNode => Text(cluster, $"wiber restart {node.Id}", $"Restart-WiberNode {node.Id}"),
        MonitorCommand.CutNode => Text(cluster, $"wiber cut {node.Id}", $"Disconnect-WiberNode {node.Id}"),
        MonitorCommand.SlowNode => Text(
            cluster,
            $"wiber slow {node.Id} --delay {FaultPresets.DelayMs}ms --rate {FaultPresets.Megabits}mbit",
            $"Limit-WiberNode {node.Id} -Delay {FaultPresets.DelayMs}ms -Rate {FaultPresets.Megabits}mbit"),
        MonitorCommand.SkewNode => Text(
            cluster, $"wiber skew {node.Id} --ahead {FaultPresets.SkewMinutes}m", $"Set-WiberClock {node.Id} -Ahead {FaultPresets.SkewMinutes}m"),
        MonitorCommand.HealNode => Text(cluster, $"wiber heal {node.Id}", $"Connect-WiberNode {node.Id}"),

        // wiber has no verb for these three.
        MonitorCommand.SuspendOrResumeNode => node.Run == Client.Processes.NodeRunState.Suspended
            ? new CommandText($"kill -CONT {Pid(node)}", Cmdlet(cluster, $"Resume-WiberNode {node.Id}"))
            : new CommandText($"kill -STOP {Pid(node)}", Cmdlet(cluster, $"Suspend-WiberNode {node.Id}")),
        _ => new CommandText(
            $"curl -fsSL {node.Url.GetLeftPart(UriPartial.Authority)}/v1/leader -d '{{\"node\":\"{node.Id}\"}}'",
            Cmdlet(cluster, $"Move-WiberLeader {node.Id}")),
    };

    public static CommandText Steer(ClusterFacts cluster, MonitorCommand command, QueueJob job)
    {
        (string verb, string cmdlet) = command == MonitorCommand.CancelJob ? ("cancel", "Stop") : ("retry", "Restart");
        return Text(
            cluster,
            $"wiber jobs {verb} {ShellQuote.Sh(job.Queue)} {ShellQuote.Sh(JobNames.Of(job))}",
            $"{cmdlet}-WiberJob {ShellQuote.PowerShell(job.Queue)} {ShellQuote.PowerShell(JobNames.Of(job))}");
    }

    public static CommandText Steer(ClusterFacts cluster, MonitorCommand command, JobCause cause, string? run)
    {
        (string verb, string cmdlet) = command == MonitorCommand.CancelJob ? ("cancel", "Stop") : ("retry", "Restart");
        CommandText list = Jobs(cluster, cause.Queue, new JobFilter { Run = run, Cause = cause.Id }, parameter: " -ByError");
        return new CommandText($"wiber jobs {verb}{list.Shell["wiber jobs".Length..]}", $"{list.Cmdlet} | {cmdlet}-WiberJob");
    }

    public static CommandText Jobs(
        ClusterFacts cluster, string? queue, JobFilter filter, string option = "", string parameter = "")
    {
        static string? ToText(DateTimeOffset? time) => time is { } value ? TimestampConverter.ToText(value) : null;

        (string Option, string Parameter, string? Value)[] conditions =
        [
            ("state", "State", filter.State), ("key", "Key", filter.Key), ("id", "Id", filter.Id), ("run", "Run", filter.Run),
            ("since", "After", ToText(filter.Since)), ("until", "Before", ToText(filter.Until)),
            ("error", "ErrorText", filter.Error), ("cause", "Cause", filter.Cause),
        ];
        conditions = [.. conditions.Where(each => each.Value is not null)];
        return Text(
            cluster,
            (queue is null ? "wiber jobs" : $"wiber jobs {ShellQuote.Sh(queue)}")
                + string.Concat(conditions.Select(each => $" --{each.Option} {ShellQuote.Sh(each.Value!)}")) + option,
            (queue is null ? "Get-WiberJob" : $"Get-WiberJob {ShellQuote.PowerShell(queue)}")
                + string.Concat(
                    conditions.Select(each => $" -{each.Parameter} {ShellQuote.PowerShell(each.Value!)}")) + parameter);
    }

    /// <summary>A command whose only argument is a name.</summary>
    public static CommandText Named(ClusterFacts cluster, string command, string cmdlet, string name) =>
        Text(cluster, $"wiber {command} {ShellQuote.Sh(name)}", $"{cmdlet} {ShellQuote.PowerShell(name)}");

    public static CommandText SendBack(ClusterFacts cluster, Message letter) => Text(
        cluster,
        $"wiber dead send-back {ShellQuote.Sh(letter.Topic)} {letter.Offset} --partition {letter.Partition}",
        $"Get-WiberDeadLetter {ShellQuote.PowerShell(letter.Topic)} | Where-Object Partition -eq {letter.Partition} | "
            + $"Where-Object Offset -eq {letter.Offset} | Restore-WiberDeadLetter");

    public static CommandText StartAll(ClusterFacts cluster) => Text(cluster, "wiber up", "Start-WiberCluster");

    public static CommandText StopAll(ClusterFacts cluster) => Text(cluster, "wiber down", "Stop-WiberCluster");

    public static CommandText Logs(ClusterFacts cluster, string node) =>
        Text(cluster, $"wiber logs {node} --follow", $"Get-WiberLog {node} -Wait");

    public static CommandText Topics(ClusterFacts cluster) => Text(cluster, "wiber topics", "Get-WiberTopic");

    public static CommandText Groups(ClusterFacts cluster) => Text(cluster, "wiber groups", "Get-WiberConsumerGroup");

    public static CommandText Group(ClusterFacts cluster, string group) => Text(
        cluster, $"wiber groups describe {ShellQuote.Sh(group)}", $"Get-WiberConsumerGroup {ShellQuote.PowerShell(group)}");

    public static CommandText Topic(ClusterFacts cluster, string topic, MessageFilter? filter) => Text(
        cluster,
        $"wiber receive {ShellQuote.Sh(topic)}{Options(filter)} --from earliest --follow",
        $"Receive-WiberMessage {ShellQuote.PowerShell(topic)}{Parameters(filter)} -From Earliest -Wait");

    public static CommandText Message(ClusterFacts cluster, Message message)
    {
        var offset = string.Create(CultureInfo.InvariantCulture, $"{message.Offset}");
        return Text(
            cluster,
            $"wiber receive {ShellQuote.Sh(message.Topic)} --partition {message.Partition} --from {offset} --max 1 --json",
            $"Get-WiberMessage {ShellQuote.PowerShell(message.Topic)} -Partition {message.Partition} -Offset {offset} | "
                + "Select-Object -First 1");
    }

    public static CommandText Publish(ClusterFacts cluster, string topic, string payload, OutgoingMessage message)
    {
        string end = payload.StartsWith('-') ? "-- " : "";
        var fields = new MessageFilter { Key = message.Key, Sender = message.Sender };
        KeyValuePair<string, string>[] headers = [.. message.Headers ?? new Dictionary<string, string>()];
        string options = string.Concat(headers.Select(header => $" --header {ShellQuote.Sh($"{header.Key}={header.Value}")}"));
        string table = string.Join(
            "; ", headers.Select(header => $"{Quoted(header.Key)} = {Quoted(header.Value)}"));
        return Text(
            cluster,
            $"wiber send {ShellQuote.Sh(topic)}{Options(fields)}{options} {end}{ShellQuote.Sh(payload)}",
            $"Send-WiberMessage {ShellQuote.PowerShell(topic)} {ShellQuote.PowerShell(payload)}{Parameters(fields)}"
                + (headers.Length == 0 ? "" : $" -Headers @{{ {table} }}"));
    }

    private static string Quoted(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    private static CommandText Text(ClusterFacts cluster, string shell, string cmdlet)
    {
        // Options go in front of what follows a bare --.
        string config = cluster.ConfigPath is { } path ? $" --config {ShellQuote.Sh(path)}" : "";
        int end = shell.IndexOf(" -- ", StringComparison.Ordinal);
        return new CommandText(end < 0 ? shell + config : shell.Insert(end, config), Cmdlet(cluster, cmdlet));
    }

    private static string Cmdlet(ClusterFacts cluster, string cmdlet)
    {
        string config = cluster.ConfigPath is { } path ? $" -Config {ShellQuote.PowerShell(path)}" : "";
        int end = cmdlet.IndexOf(" | ", StringComparison.Ordinal);
        return end < 0 ? cmdlet + config : cmdlet.Insert(end, config);
    }

    private static string Pid(NodeState node) => node.Pid?.ToString(CultureInfo.InvariantCulture) ?? "PID";

    private static string Options(MessageFilter? filter) => string.Concat(
        MessageFilterText.Parts(filter).Select(part => $" --{part.Name} {ShellQuote.Sh(part.Value)}"));

    private static string Parameters(MessageFilter? filter) => string.Concat(MessageFilterText.Parts(filter).Select(
        part => $" -{char.ToUpperInvariant(part.Name[0])}{part.Name[1..]} {ShellQuote.PowerShell(part.Value)}"));
}
