namespace Wiber.Tui.Formatting;

/// <summary>Formats a node's health verdict.</summary>
internal static class HealthText
{
    /// <summary>Returns null if the node is healthy or reports no verdict.</summary>
    public static string? Reason(string? health) => health is null or "ok" ? null : health.Replace('_', ' ');
}
