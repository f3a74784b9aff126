using System.Collections;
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

/// <summary>
/// Gives objects the form in which they are sent: text as text, bytes as bytes, and as JSON what is data, or has no text that says
/// more than its type.
/// </summary>
/// <param name="asJson">Whether everything is to be JSON.</param>
/// <param name="depth">How deep objects are written as JSON; null for what suits them.</param>
/// <param name="warnOnce">Is told what of an object is not sent: the kind, and the words for the first of this kind.</param>
internal sealed class PayloadWriter(bool asJson, int? depth, Action<string, string> warnOnce)
{
    private const string JsonType = "application/json";
    private const string XmlType = "text/xml";

    /// <summary>An object that is not data comes with its own properties and those of what these hold; who asks for JSON gets more.</summary>
    private const int ObjectDepthDefault = 2;
    private const int ObjectDepthAsJson = 4;

    /// <summary>What to do about text that is not valid Unicode.</summary>
    public const string CutAdvice = "Do not split a string in the middle of a surrogate pair.";

    /// <summary>A warning shows no more of a text.</summary>
    private const int ShownMax = 60;

    /// <summary>Media type of bytes of which nothing else is known.</summary>
    public const string BytesType = "application/octet-stream";

    /// <summary>Whether numbers and objects that have a string form are JSON too, so that a declared queue's handler gets them back.</summary>
    public bool IsJob { get; init; }

    /// <summary>
    /// Whether a payload is to be null, as programs of Kafka want it for what is deleted. $null is not: too many variables have
    /// it that were never given a value.
    /// </summary>
    public bool IsNull(object? value) => !asJson && Argument.Base(value) is DBNull;

    /// <summary>
    /// Returns a payload, its media type or null for text, and for a job its <see cref="PayloadTypes"/> or null.
    /// </summary>
    /// <exception cref="CommandException">It is nothing, no valid Unicode, or too large for a message.</exception>
    public (byte[] Payload, string? ContentType, string? Types) Write(object? value)
    {
        object plain = (value is PSObject wrapped && wrapped.BaseObject is not PSCustomObject ? wrapped.BaseObject : value)
            ?? throw CommandException.InvalidArgument(
                "$null cannot be sent as a message", "Use '' for an empty message, or [DBNull]::Value for a null payload.");
        OpaqueValues.RequireNoSecret(plain);
        (byte[] Payload, string? ContentType, string? Types) written;
        try
        {
            written = plain switch
            {
                _ when asJson => WriteJson(value),
                _ when FindBytes(plain) is { } bytes => (bytes, BytesType, null),
                XmlNode xml => (WriteText(xml.OuterXml), XmlType, null),
                _ => FindText(value!, plain) is { } text
                    ? (WriteText(text), null, IsJob && !IsNumber(plain) ? PayloadTypes.OfString(plain.GetType()) : null)
                    : WriteJson(value),
            };
        }
        catch (EncoderFallbackException error)
        {
            throw CommandException.InvalidArgument(error.Message, CutAdvice, value);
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

    private (byte[] Payload, string? ContentType, string? Types) WriteJson(object? value)
    {
        // A file's folder, drive and provider are best described by their names.
        bool isFile = IsJob && Argument.Base(value) is FileSystemInfo;
        var writer = new ObjectWriter(
            depth ?? ObjectWriter.DepthMax, depth ?? (isFile ? 1 : asJson ? ObjectDepthAsJson : ObjectDepthDefault))
        {
            DescribesTypes = IsJob,
        };
        (byte[] json, string? types) = writer.Write(value);
        if (writer.FirstCut is { } place && !isFile)
        {
            warnOnce(
                nameof(writer.FirstCut),
                $"The object exceeds the serialization depth: {place} and other values at that depth are sent as strings. "
                + $"{(IsJob ? "Use" : "Increase -Depth, or use")} Select-Object to choose the properties to send.");
        }

        if (types is not null && !PayloadTypes.Fits(types))
        {
            warnOnce(nameof(PayloadTypes), $"{PayloadTypes.TooLarge}. Split it into several jobs.");
            types = null;
        }

        return (json, JsonType, types);
    }

    /// <summary>The text of what is a text, or has one of its own; null for what is data, or could only name its type.</summary>
    private string? FindText(object value, object plain)
    {
        switch (plain)
        {
            case string text:
                return text;
            case DateTime or DateTimeOffset or DateOnly or TimeOnly:
                return ((IFormattable)plain).ToString("o", CultureInfo.InvariantCulture);
            case PSObject or IEnumerable or bool or SwitchParameter:
            case var _ when OpaqueValues.IsTable(plain):
                return null;
            case IFormattable number:
                string invariant = number.ToString(null, CultureInfo.InvariantCulture);
                string typed = FindTyped(value, plain) ?? invariant;
                return IsJob && IsNumber(plain) && typed == invariant ? null : typed;
            case var _ when IsJob:
                return null;
        }

        Type type = plain.GetType();
        string own = LanguagePrimitives.ConvertTo<string>(value);
        if (own.StartsWith(type.FullName!, StringComparison.Ordinal) || own == type.ToString())
        {
            return null;
        }

        if (!IsAllInText(type))
        {
            string shown = TerminalText.Escape(own.Length > ShownMax ? $"{own[..ShownMax]}…" : own);
            warnOnce(
                nameof(own),
                $"An object of type {type.Name} is sent as the string \"{shown}\". Use -AsJson to send its properties.");
        }

        return own;
    }

    private static bool IsNumber(object plain) => plain.GetType().IsPrimitive || plain is decimal or BigInteger;

    /// <summary>What a user typed is what is sent: 007 and 1.10, which PowerShell takes for the numbers 7 and 1.1.</summary>
    private static string? FindTyped(object value, object plain) =>
        value is PSObject && IsNumber(plain)
            && value.ToString() is { Length: > 0 } typed && typed != plain.ToString()
                ? typed
                : null;

    /// <summary>True where the text stands for the whole, as a path does for a file, or is what one wants of it, as of an error.</summary>
    private static bool IsAllInText(Type type) =>
        type.GetConstructor([typeof(string)]) is not null
        || type.GetMethod("Parse", [typeof(string)]) is not null
        || type.IsAssignableTo(typeof(Exception))
        || type.Assembly == typeof(PSObject).Assembly
        || type.IsPrimitive;
}
