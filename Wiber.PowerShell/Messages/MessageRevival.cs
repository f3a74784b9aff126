using System.Management.Automation;
using System.Text.Json;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Brings messages back as they were from jobs, remote sessions and Import-Clixml. PowerShell leaves there of an object a copy of its
/// properties, of a time its text to the second, and of what lies deeper nothing; so a message takes itself along as the nodes gave it.
/// Wiber.Types.ps1xml names this class.
/// </summary>
public sealed class MessageRevival : PSTypeConverter
{
    /// <summary>The hidden property in which a message takes itself along.</summary>
    private const string StoredProperty = "Stored";

    /// <summary>The hidden property that records whether the message was read with -AsJson.</summary>
    private const string AsJsonProperty = "ReadAsJson";

    /// <summary>Whether the message was read with -AsJson, and no script has replaced its payload with text.</summary>
    public static bool GetReadAsJson(PSObject message) =>
        message.BaseObject is WiberMessage { AsJson: true } read
        && !(MessageEdits.HasNewPayload(read, out object? payload) && Parameters.Argument.Base(payload) is string);

    /// <summary>The message in the format of the HTTP API, with the script's changes.</summary>
    public static string GetStored(PSObject message) =>
        JsonSerializer.Serialize(MessageEdits.Apply((WiberMessage)message.BaseObject), WiberJsonContext.Default.Message);

    /// <inheritdoc/>
    public override bool CanConvertFrom(object sourceValue, Type destinationType) =>
        sourceValue is PSObject copy && copy.Properties[StoredProperty] is not null;

    /// <inheritdoc/>
    public override object ConvertFrom(object sourceValue, Type destinationType, IFormatProvider formatProvider, bool ignoreCase)
    {
        var copy = (PSObject)sourceValue;
        string? Read(string name) => copy.Properties[name]?.Value as string;
        Message stored = JsonSerializer.Deserialize(Read(StoredProperty)!, WiberJsonContext.Default.Message)!;
        bool asJson = copy.Properties[AsJsonProperty]?.Value is true;
        string config = Read(nameof(WiberMessage.Config)) ?? "";
        return Read(nameof(WiberGroupMessage.Group)) is { } group
            ? new WiberGroupMessage(stored, asJson, config, group, Read(nameof(WiberGroupMessage.Member)) ?? "", commit: null)
            : new WiberMessage(stored, asJson, config);
    }

    /// <inheritdoc/>
    public override bool CanConvertTo(object sourceValue, Type destinationType) => false;

    /// <inheritdoc/>
    public override object ConvertTo(object sourceValue, Type destinationType, IFormatProvider formatProvider, bool ignoreCase) =>
        throw new NotSupportedException();
}
