using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Tui.Monitor.Keys;

/// <summary>Remedies as the keys to press on the page of problems. A remedy without a key stays a CLI command.</summary>
internal sealed class MonitorAdvice : IClusterAdvice
{
    private readonly ConsoleAdvice _commands = new();

    public string StartCluster => $"press `{KeyOf(MonitorCommand.Back)}`, then `{KeyOf(MonitorCommand.StartAll)}`";

    public string AddNode => _commands.AddNode;

    public string KeepEvidence => _commands.KeepEvidence;

    public string ShowTime => _commands.ShowTime;

    public string Start(string node) => Press(node, MonitorCommand.StartNode, "start it");

    public string Resume(string node) => Press(node, MonitorCommand.SuspendOrResumeNode, "resume it");

    public string ShowLog(string node) => Press(node, MonitorCommand.ToggleZoom, "read its log");

    public string Restart(string node) => Press(node, MonitorCommand.RestartNode, "restart it");

    public string Heal(string node) => Press(node, MonitorCommand.HealNode, "heal it");

    public string TakeIn(string node) => _commands.TakeIn(node);

    string IClusterAdvice.ListJobs(string queue) => KeyOf(MonitorCommand.BrowseJobs);

    string IClusterAdvice.HandleDeadJobs(string queue) =>
        $"Press `{KeyOf(MonitorCommand.BrowseCauses)}` for the causes, or `{KeyOf(MonitorCommand.BrowseJobs)}` for the jobs. "
        + $"Fix a cause and retry its jobs with `{KeyOf(MonitorCommand.RetryJob)}`, or give up with `{KeyOf(MonitorCommand.CancelJob)}`.";

    string IClusterAdvice.DescribeGroup(string group) => KeyOf(MonitorCommand.BrowseGroups);

    private static string KeyOf(MonitorCommand command) => KeyTable.All.First(binding => binding.Command == command).Keys[0].ToString();

    /// <summary>The keys of a node are bound only in the log view.</summary>
    private static string Press(string node, MonitorCommand command, string purpose) =>
        $"press `{KeyOf(MonitorCommand.Back)}`, select {node} with `{KeyOf(MonitorCommand.FocusNext)}`, "
        + $"and {purpose} with `{KeyOf(command)}`";
}
