using System.Data;
using System.Management.Automation;
using System.Net;
using System.Security;
using System.Xml;
using System.Xml.Linq;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>The types whose data is neither in their properties nor in their string form.</summary>
internal static class OpaqueValues
{
    public static bool IsTable(object? value) => value is DataSet or DataTable or DataView or DataRow or DataRowView or IDataRecord;

    /// <summary>Returns the markup of an XML node, or null for any other value.</summary>
    public static string? FindXml(object? value) =>
        (value as XmlNode)?.OuterXml ?? (value as XNode)?.ToString(SaveOptions.DisableFormatting);

    /// <exception cref="CommandException">The value is a secret.</exception>
    public static void RequireNoSecret(object? value)
    {
        if (value is SecureString or PSCredential or NetworkCredential)
        {
            throw CommandException.InvalidArgument(
                $"a {value.GetType().Name} cannot be sent, because messages are stored as plain text; send the secret's name instead",
                "Exclude the property, or convert the secret to text yourself.");
        }
    }

    /// <summary>Converts a value to text, without losing the data of one of these types.</summary>
    /// <exception cref="CommandException">The value is a secret or a table.</exception>
    public static string ToText(object? value)
    {
        object? plain = Parameters.Argument.Base(value);
        RequireNoSecret(plain);
        return IsTable(plain)
            ? throw CommandException.InvalidArgument($"a {plain!.GetType().Name} can be sent only in a payload", "Specify one column.")
            : FindXml(plain) ?? LanguagePrimitives.ConvertTo<string>(value);
    }
}
