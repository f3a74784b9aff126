using System.Management.Automation;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>Finds what Add-Member has attached to a value that is not sent as its properties.</summary>
internal static class AddedProperties
{
    /// <summary>Returns the added properties, except those that providers, remoting and Get-Date add.</summary>
    public static IEnumerable<PSPropertyInfo> Of(object? value) => value is null or string or ValueType
        ? []
        : ExtendedOf(PSObject.AsPSObject(value)).Where(each =>
            each is (PSNoteProperty or PSScriptProperty or PSAliasProperty or PSCodeProperty) and { IsInstance: true }
            && each.Name is not (['P', 'S', ..] or "ReadCount" or "UnixStat" or "RunspaceId" or "DisplayHint"));

    /// <summary>
    /// Returns the properties that are not adapted from the base object. Enumerating PSObject.Properties takes twice as long, because
    /// it attaches five member sets to each object.
    /// </summary>
    public static IEnumerable<PSPropertyInfo> ExtendedOf(PSObject value) =>
        ((PSMemberSet)value.Members[PSObject.ExtendedMemberSetName]).Properties;

    /// <exception cref="CommandException">The value has an added property, or is text whose JSON was edited.</exception>
    public static void RequireNone(object? value)
    {
        if (value is JsonString { IsEdited: true })
        {
            throw CommandException.InvalidArgument($"the edit would not be sent: the payload is text, because {JsonString.Remedy}", "Add -AsJson.");
        }

        if (Of(value).FirstOrDefault() is { } added)
        {
            throw CommandException.InvalidArgument(
                $"the property {added.Name} was added to a {PSObject.AsPSObject(value).BaseObject.GetType().Name}, and would not be sent; "
                + "put both values into a hashtable or a custom object",
                "Or remove the property.");
        }
    }
}
