using Wiber.Client.Diagnostics.Alerts;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Doctor;

/// <summary>An alert as JSON: the fields of a <see cref="DoctorFinding"/>, and the <c>text</c> that chat services show.</summary>
internal sealed record AlertDocument(
    string Text, string Change, string Key, string Cluster, DateTimeOffset Time, string Result, string Check, string Target,
    string Message, string? Action)
{
    public static AlertDocument Of(Alert alert) => new(
        alert.Text,
        alert.Change.ToString().ToLowerInvariant(),
        alert.Finding.Key,
        alert.Cluster,
        alert.Time,
        DoctorText.ResultOf(alert.Finding.Severity),
        alert.Finding.Check,
        alert.Finding.Target,
        alert.Finding.Message,
        alert.Finding.Action);
}
