using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Internal;
using System.Management.Automation.Language;
using System.Net;
using System.Net.Mail;
using System.Net.NetworkInformation;
using System.Numerics;
using System.Security;
using System.Security.Principal;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml;
using System.Xml.Linq;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>The types that are known to be one value, and their text, which is the same in every culture.</summary>
internal static class Scalars
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>Removes PowerShell's wrapper, except from a custom object. Whatever PowerShell treats as null becomes null.</summary>
    public static object? Unwrap(object? value)
    {
        if (value is PSObject wrapped && wrapped.BaseObject is not PSCustomObject)
        {
            value = wrapped.BaseObject;
        }

        return value is NullString || ReferenceEquals(value, AutomationNull.Value) ? null : value;
    }

    public static bool IsNumber(object? plain) =>
        plain is int or long or double or decimal or float or short or byte or uint or ulong or ushort or sbyte
            or BigInteger or Int128 or UInt128 or Half or nint or nuint;

    /// <summary>Returns the text of a scalar other than a number or a Boolean, or null for any other value.</summary>
    public static string? FindText(object? plain) => plain switch
    {
        null or PSObject => null,
        string text => text,
        DateTime or DateTimeOffset or DateOnly or TimeOnly => ((IFormattable)plain).ToString("o", Invariant),

        // ToString removes the escapes, which changes the address.
        Uri { IsAbsoluteUri: true } uri and not ObjectReader.SentUri => uri.AbsoluteUri,
        XmlNode xml => WriteXml(xml),
        XNode xml => xml.ToString(SaveOptions.DisableFormatting),
        char or TimeSpan or Guid or Uri or Version or Enum or Type or ScriptBlock or StringBuilder or Regex or Capture or CultureInfo
            or IPAddress or EndPoint or MailAddress or PathInfo or Exception or ErrorRecord or InformationalRecord or InformationRecord
            or PhysicalAddress or IdentityReference or InvalidJson => plain.ToString(),
        _ when plain.GetType().FullName is "Microsoft.PowerShell.Commands.MatchInfo" or "System.Management.Automation.SemanticVersion" =>
            plain.ToString(),
        _ => null,
    };

    /// <summary>Returns a number as it was typed, such as 007 or 1.10, or the name of a deserialized enum; otherwise null.</summary>
    public static string? FindSpelling(object? value, object plain)
    {
        string? text = (value as PSObject)?.ToString();

        // PowerShell shows only 15 digits of a double. A new wrapper has its text without the spelling.
        bool isUsual = text is null || text == plain.ToString() || text == new PSObject(plain).ToString();
        return isUsual ? null : text;
    }

    /// <summary>Converts a key, an ID, the name or value of a header, or the key of a dictionary to text.</summary>
    /// <exception cref="CommandException">The value has no text that holds all of it.</exception>
    public static string ToText(object? value)
    {
        object? plain = Unwrap(value);
        RequireNoSecret(plain);
        return plain switch
        {
            null or DBNull => "",
            string text => text,
            _ when value is PSObject && SentText.Find(value) is { } sent => sent,

            // The text of a key or an ID must not change, because it selects a partition and identifies duplicates.
            DateOnly day => day.ToString(Invariant),
            _ when IsNumber(plain) => FindSpelling(value, plain) ?? ((IFormattable)plain).ToString(null, Invariant),
            bool or SwitchParameter or JsonPayload or WiberHashtable => plain.ToString()!,
            FileSystemInfo file => file.FullName,
            _ => FindText(plain) ?? throw CommandException.InvalidArgument(
                $"a {PSObject.AsPSObject(plain).BaseObject.GetType().Name} can be sent only as a value of the payload, not as a key, an ID, a "
                + "name or a header; choose one of its properties, or convert it to a string",
                "Specify a string, a number or a date."),
        };
    }

    /// <exception cref="CommandException">The value is a secret.</exception>
    public static void RequireNoSecret(object? plain)
    {
        if (plain is SecureString or PSCredential or NetworkCredential)
        {
            throw CommandException.InvalidArgument(
                $"a {plain.GetType().Name} cannot be sent, because messages are stored as plain text; send the secret's name instead",
                "Exclude the property, or convert the secret to text yourself.");
        }
    }

    /// <summary>Text is stored as UTF-8, so a declaration must not name the encoding of the file that the document came from.</summary>
    private static string WriteXml(XmlNode xml)
    {
        if (xml.FirstChild is not XmlDeclaration { Encoding.Length: > 0 } original
            || original.Encoding.Equals(Encoding.UTF8.WebName, StringComparison.OrdinalIgnoreCase))
        {
            return xml.OuterXml;
        }

        var declaration = (XmlDeclaration)original.Clone();
        declaration.Encoding = Encoding.UTF8.WebName;
        return declaration.OuterXml + xml.OuterXml[original.OuterXml.Length..];
    }
}
