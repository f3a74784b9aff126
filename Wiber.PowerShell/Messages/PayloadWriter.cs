using System.Globalization;
using System.Management.Automation;
using System.Text;
using System.Xml;
using Wiber.Client.Messages;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Messages;

/// <summary>A payload, which shares no memory with the value that it was written from.</summary>
/// <param name="Bytes">The payload.</param>
/// <param name="ContentType">Its media type, or null for text.</param>
/// <param name="Types">Its <see cref="PayloadTypes"/>, or null.</param>
internal readonly record struct WrittenPayload(byte[] Bytes, string? ContentType = null, string? Types = null);

/// <summary>Converts a value to a payload: text, bytes or JSON, depending on its type.</summary>
/// <param name="asJson">Whether every value is JSON.</param>
/// <param name="depthMax">How many levels an object may have.</param>
internal sealed class PayloadWriter(bool asJson, int depthMax = ObjectWriter.DepthMax)
{
    private const string JsonType = "application/json";
    private const string XmlType = "text/xml";

    /// <summary>What to do about text that is not valid Unicode.</summary>
    public const string CutAdvice = "Do not split a string in the middle of a surrogate pair.";

    /// <summary>The media type of bytes of which nothing else is known.</summary>
    public const string BytesType = "application/octet-stream";

    private ObjectWriter? _objects;

    /// <summary>Whether the payload is the arguments of a job: a number or a file is JSON too, and a hashtable stays a hashtable.</summary>
    public bool IsJob { get; init; }

    public PropertyLister Lister { get; } = new();

    /// <summary>Whether a value stands for a tombstone. $null does not, because too many unassigned variables have that value.</summary>
    public bool IsNull(object? value) => !asJson && Argument.Base(value) is DBNull;

    /// <inheritdoc cref="ObjectWriter.Write" path="/param"/>
    /// <exception cref="CommandException">The value is null, invalid Unicode or too large, or cannot be written whole.</exception>
    public WrittenPayload Write(object? value, PSPropertyInfo[]? properties = null)
    {
        object plain = Scalars.Unwrap(value) ?? throw CommandException.InvalidArgument(
            "$null cannot be sent as a message; write '' for an empty message, or ([DBNull]::Value) for a tombstone", "Specify a payload.");
        WrittenPayload written;
        try
        {
            if (!asJson && WriteScalar(value!, plain) is { } scalar)
            {
                AddedProperties.RequireNone(value);
                written = scalar;
            }
            else
            {
                written = WriteJson(value, properties);
            }
        }
        catch (EncoderFallbackException error)
        {
            throw CommandException.InvalidArgument(error.Message, CutAdvice, value);
        }

        if (written.Bytes.Length > MessageBatchLimits.PayloadBytesMax)
        {
            throw new CommandException(
                new Failure("TooLarge", ErrorCategory.LimitsExceeded, "Split it into smaller messages, or send a reference to the data."),
                $"the payload exceeds the maximum message size of {MessageBatchLimits.PayloadBytesMax:N0} bytes");
        }

        return written.Types is { } types && !PayloadTypes.Fits(types) ? written with { Types = TypesHeader.Shorten(written.Bytes, types) } : written;
    }

    /// <summary>
    /// Returns a copy of a byte array, because the caller may reuse its buffer before the message is sent. PowerShell turns the bytes that a
    /// command or a script block returns into an array of objects.
    /// </summary>
    public static byte[]? CopyBytes(object value)
    {
        if (value is object[] { Length: > 0 } items && Array.TrueForAll(items, item => Argument.Base(item) is byte))
        {
            return Array.ConvertAll(items, item => (byte)Argument.Base(item)!);
        }

        // The runtime also takes an sbyte[] for a byte[].
        return value.GetType() == typeof(byte[]) ? [.. (byte[])value] : null;
    }

    /// <summary>Returns null for a value that is sent as JSON.</summary>
    private WrittenPayload? WriteScalar(object value, object plain)
    {
        if (plain is string line)
        {
            return WriteText(line);
        }

        if (CopyBytes(plain) is { } bytes)
        {
            return new WrittenPayload(bytes, BytesType);
        }

        if (Scalars.IsNumber(plain))
        {
            return WriteNumber(value, plain);
        }

        if (plain is FileSystemInfo file && !IsJob)
        {
            return WriteText(file.FullName);
        }

        if (Scalars.FindText(plain) is not { } text)
        {
            return null;
        }

        return WriteText(text) with { ContentType = plain is XmlNode ? XmlType : null, Types = PayloadTypes.OfString(plain.GetType()) };
    }

    private WrittenPayload? WriteNumber(object value, object plain)
    {
        string invariant = ((IFormattable)plain).ToString(null, CultureInfo.InvariantCulture);
        if (Scalars.FindSpelling(value, plain) is { } spelling && spelling != invariant)
        {
            // PowerShell takes the phone number 0049301234 for a number.
            return WriteText(spelling);
        }

        string type = plain is double or float or Half ? $"\"{nameof(Double)}\"" : $"\"{TypesHeader.Number}\"";
        return IsJob ? null : WriteText(invariant) with { Types = type };
    }

    private static WrittenPayload WriteText(string text) => new(Encoding.UTF8.GetBytes(WholeText.Require(text, "text")));

    private WrittenPayload WriteJson(object? value, PSPropertyInfo[]? properties)
    {
        _objects ??= new ObjectWriter(depthMax) { Lister = Lister, KeepsHashtables = IsJob, BytesMax = MessageBatchLimits.PayloadBytesMax };
        (byte[] json, string? types) = _objects.Write(value, properties);
        return new WrittenPayload(json, JsonType, types);
    }
}
