using System.Management.Automation;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// The escaped cells of a message's default table, which Wiber.Types.ps1xml adds as hidden properties. With script blocks in the view,
/// a row takes 50 % longer.
/// </summary>
public static class MessageColumns
{
    /// <summary>The local time of day at which the leader accepted the message.</summary>
    public static string GetTime(PSObject message) => Shown.Time(Read(message, nameof(WiberMessage.Timestamp)), "HH:mm:ss.fff");

    /// <summary>The sender.</summary>
    public static string GetSender(PSObject message) => Shown.Line(Shown.Part(Read(message, nameof(WiberMessage.Sender))));

    /// <summary>The key, in base64 if it is binary.</summary>
    public static string GetKey(PSObject message) => Shown.Line(Shown.Part(Read(message, nameof(WiberMessage.Key))));

    /// <summary>The preview, which a copy of a message may have replaced with any text.</summary>
    public static string GetPreview(PSObject message) => Shown.Line(Shown.Part(Read(message, nameof(WiberMessage.Preview))));

    private static object? Read(PSObject message, string name) => message.Properties[name]?.Value;
}
