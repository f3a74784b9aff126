using Wiber.Client.Text;

namespace Wiber.Client.Diagnostics.Alerts;

/// <summary>A change of a problem.</summary>
/// <param name="Change">What has changed.</param>
/// <param name="Finding">The problem; for an end, as it was last seen.</param>
/// <param name="Cluster">The cluster's name, or its addresses if no node has ever responded.</param>
/// <param name="Time">When the watcher decided. A repeated delivery keeps it.</param>
internal sealed record Alert(AlertChange Change, ClusterFinding Finding, string Cluster, DateTimeOffset Time)
{
    /// <summary>One line for a person.</summary>
    public string Text => TerminalText.Escape(Change switch
    {
        AlertChange.New => $"Problem in {Cluster}: {Subject}: {Finding.Message}{Remedy}",
        AlertChange.Worse => $"Worse in {Cluster}: {Subject}: {Finding.Message}{Remedy}",
        _ => $"Problem ended in {Cluster}: {Subject} (was: {Finding.Message})",
    });

    private string Subject => Finding.Target == Cluster ? Finding.Check : $"{Finding.Check} {Finding.Target}";

    private string Remedy => Finding.Action is null ? "" : $" -> {Finding.Action}";
}

internal enum AlertChange
{
    New,
    Worse,
    Ended,
}
