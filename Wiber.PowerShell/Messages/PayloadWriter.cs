using System.Globalization;
using System.Management.Automation;
using System.Numerics;
using System.Text;
using System.Xml;
using Wiber.Client.Messages;
using Wiber.Client.Text;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Converts a value to a payload: text, bytes or JSON, depending on its type.</summary>
/// <param name="asJson">Whether every value is JSON.</param>
/// <param name="depthMax">How many levels an object may have.</param>
internal sealed class PayloadWriter(bool asJson, int depthMax = ObjectWriter.DepthMax)
{
    private const string JsonType = "application/json";
    private const string XmlType = "text/xml";

    /// <summary>What to do about text that is not valid Unicode.</summary>
    public const string CutAdvice = "Do not split a string in the middle of a surrogate pair.";

    /// <summary>Media type of bytes of which nothing else is known.</summary>
    public const string BytesType = "application/octet-stream";

    private ObjectWriter? _objects;

    /// <summary>Whether numbers and files are JSON too, and types are described, so that a handler receives the same values.</summary>
    public bool IsJob { get; init; }

    /// <summary>
    /// Whether a payload is to be null, as programs of Kafka want it for what is deleted. $null is not: too many variables have
    /// it that were never given a value.
    /// </summary>
    public bool IsNull(object? value) => !asJson && Argument.Base(value) is DBNull;

    /// <summary>
    /// Returns a payload, its media type or null for text, and for a job its <see cref="PayloadTypes"/> or null.
    /// </summary>
    /// <inheritdoc cref="ObjectWriter.Write(object, PSPropertyInfo[])" path="/param"/>
    /// <exception cref="CommandException">It is null, invalid Unicode, too large, or cannot be written whole.</exception>
    public (byte[] Payload, string? ContentType, string? Types) Write(object? value, PSPropertyInfo[]? properties = null)
    {
        object plain = (value is PSObject wrapped && wrapped.BaseObject is not PSCustomObject ? wrapped.BaseObject : value)
            ?? throw CommandException.InvalidArgument(
                "$null cannot be sent as a message; write '' for an empty message, or ([DBNull]::Value) for a tombstone", "Specify a payload.");
        OpaqueValues.RequireNoSecret(plain);
        (byte[] Payload, string? ContentType, string? Types) written;
        try
        {
            written = plain switch
            {
                _ when asJson => WriteJson(value, properties),
                _ when FindBytes(plain) is { } bytes => (bytes, BytesType, null),
                XmlNode xml => (WriteText(xml.OuterXml), XmlType, null),
                _ => FindText(value!, plain) is { } text
                    ? (WriteText(text), null, IsJob && !IsNumber(plain) ? PayloadTypes.OfString(plain.GetType()) : null)
                    : WriteJson(value, properties),
            };
        }
        catch (EncoderFallbackException error)
        {
            throw CommandException.InvalidArgument(error.Message, CutAdvice, value);
        }

        if (written.ContentType != JsonType)
        {
            AddedProperties.RequireNone(value);
        }

        return written.Payload.Length <= MessageBatchLimits.PayloadBytesMax ? written : throw new CommandException(
            new Failure("TooLarge", ErrorCategory.LimitsExceeded, "Split it into smaller messages, or send a reference to the data."),
            $"the payload exceeds the maximum message size of {MessageBatchLimits.PayloadBytesMax:N0} bytes");
    }

    private static byte[] WriteText(string text) => Encoding.UTF8.GetBytes(WholeText.Require(text, "text"));

    /// <summary>Bytes, also where PowerShell took them apart, as it does with what a command or a script block gives.</summary>
    public static byte[]? FindBytes(object value) => value switch
    {
        byte[] bytes => bytes,
        object[] and [var first, ..] when Argument.Base(first) is byte => ReadBytes((object[])value),
        _ => null,
    };

    private static byte[]? ReadBytes(object[] items)
    {
        byte[] bytes = [.. items.Select(Argument.Base).OfType<byte>()];
        return bytes.Length == items.Length ? bytes : null;
    }

    private (byte[] Payload, string? ContentType, string? Types) WriteJson(object? value, PSPropertyInfo[]? properties)
    {
        _objects ??= new ObjectWriter(depthMax) { DescribesTypes = IsJob, BytesMax = MessageBatchLimits.PayloadBytesMax };
        (byte[] json, string? types) = _objects.Write(value, properties);
        return types is null || PayloadTypes.Fits(types) ? (json, JsonType, types) : throw CommandException.InvalidArgument(
            "the payload has too many dates or hashtables to describe their types; split it into several jobs",
            "Or convert them to strings and custom objects.");
    }

    /// <summary>Returns the text of a value that is sent as text, or null for one that is sent as JSON.</summary>
    private string? FindText(object value, object plain)
    {
        switch (plain)
        {
            case DateTime or DateTimeOffset or DateOnly or TimeOnly:
                return ((IFormattable)plain).ToString("o", CultureInfo.InvariantCulture);
            case TimeSpan:
                return plain.ToString();
            case FileSystemInfo file when !IsJob:
                return file.FullName;
            case IFormattable number when IsNumber(plain):
                string invariant = number.ToString(null, CultureInfo.InvariantCulture);
                string typed = FindTyped(value, plain) ?? invariant;
                return IsJob && typed == invariant ? null : typed;
            default:
                return OpaqueValues.FindText(plain);
        }
    }

    private static bool IsNumber(object plain) => plain.GetType().IsPrimitive || plain is decimal or BigInteger;

    /// <summary>What a user typed is what is sent: 007 and 1.10, which PowerShell takes for the numbers 7 and 1.1.</summary>
    private static string? FindTyped(object value, object plain) =>
        value is PSObject && IsNumber(plain)
            && value.ToString() is { Length: > 0 } typed && typed != plain.ToString()
                ? typed
                : null;
}
