using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Advice in commands of <c>wiber</c>.</summary>
internal sealed class ConsoleAdvice : IClusterAdvice
{
    public string StartCluster => "wiber up";

    public string AddNode => "wiber node add";

    public string KeepEvidence => "Keep the data directories and logs of all nodes, and report the problem.";

    public string ShowTime => "wiber time";

    public string Start(string node) => $"wiber start {node}";

    public string Resume(string node) => $"Resume the process of {node} with kill -CONT; wiber status shows its pid.";

    public string ShowLog(string node) => $"wiber logs {node}";

    public string Restart(string node) => $"wiber restart {node}";

    public string Heal(string node) => $"wiber heal {node}";

    public string TakeIn(string node) => $"wiber node add {node}";
}
