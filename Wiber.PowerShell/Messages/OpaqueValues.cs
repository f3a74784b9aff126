using System.Data;
using System.Globalization;
using System.Management.Automation;
using System.Net;
using System.Net.Mail;
using System.Security;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml;
using System.Xml.Linq;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>The types whose data is not in their properties.</summary>
internal static class OpaqueValues
{
    /// <summary>Returns the text of a type that is known to be whole in its text, or null for any other value.</summary>
    public static string? FindText(object? value) => value switch
    {
        string text => text,
        XmlNode xml => xml.OuterXml,
        XNode xml => xml.ToString(SaveOptions.DisableFormatting),
        char or Guid or Uri or Version or Enum or Type or ScriptBlock or StringBuilder or Regex or CultureInfo or IPAddress or EndPoint
            or MailAddress or PathInfo or Exception or ErrorRecord or InformationalRecord or InformationRecord or InvalidJson =>
            value.ToString(),
        _ => null,
    };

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
        return plain is DataSet or DataTable or DataView or DataRow or DataRowView or IDataRecord
            ? throw CommandException.InvalidArgument($"a {plain.GetType().Name} can be sent only in a payload", "Specify one column.")
            : FindText(plain) ?? LanguagePrimitives.ConvertTo<string>(value);
    }
}
