using Wiber.Client.Diagnostics;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>A change of a problem.</summary>
/// <param name="Change">What has changed.</param>
/// <param name="Finding">The problem; for an end, as it was last seen.</param>
/// <param name="Cluster">The cluster's name, or its addresses if no node has ever responded.</param>
/// <param name="Time">When the watcher decided. A repeated delivery keeps it.</param>
internal sealed record Alert(AlertChange Change, ClusterFinding Finding, string Cluster, DateTimeOffset Time)
{
    /// <summary>One line for a person.</summary>
    public string Text => Describe(arrow: "->");

    private string Subject => Finding.Target == Cluster ? Finding.Check : $"{Finding.Check} {Finding.Target}";

    public static Alert CreateTest(string cluster) => new(
        AlertChange.Test,
        ClusterFinding.Ok("Test", cluster, $"alerts from {Environment.MachineName} arrive here") with { KeyTarget = "alert" },
        cluster,
        DateTimeOffset.UtcNow);

    /// <summary>Returns the <see cref="Text"/> with another arrow before the remedy.</summary>
    public string Describe(string arrow)
    {
        string remedy = Finding.Action is null ? "" : $" {arrow} {Finding.Action}";
        return TerminalText.Escape(Change switch
        {
            AlertChange.New => $"Problem in {Cluster}: {Subject}: {Finding.Message}{remedy}",
            AlertChange.Worse => $"Worse in {Cluster}: {Subject}: {Finding.Message}{remedy}",
            AlertChange.Test => $"Test alert for {Cluster}: {Finding.Message}",
            _ => $"Problem ended in {Cluster}: {Subject} (was: {Finding.Message})",
        });
    }
}

internal enum AlertChange
{
    New,
    Worse,
    Ended,
    Test,
}
