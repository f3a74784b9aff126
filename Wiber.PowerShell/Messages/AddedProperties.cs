using System.Collections.Frozen;
using System.Management.Automation;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>Finds what Add-Member has attached to a value that is not sent as its properties.</summary>
internal static class AddedProperties
{
    /// <summary>The properties that providers, remoting and Get-Date add.</summary>
    private static readonly FrozenSet<string> Automatic = FrozenSet.Create(
        "PSPath", "PSParentPath", "PSChildName", "PSDrive", "PSProvider", "PSIsContainer", "ReadCount", "UnixStat",
        "PSComputerName", "PSShowComputerName", "PSSourceJobInstanceId", "RunspaceId", "DisplayHint");

    public static PSPropertyInfo[] Of(object? value)
    {
        if (value is null or string or ValueType)
        {
            return [];
        }

        var wrapped = PSObject.AsPSObject(value);
        PSPropertyInfo[] properties = PropertyLister.FindOwn(wrapped) ?? [.. wrapped.Properties];
        return properties.Length == 0 ? properties : Array.FindAll(properties, IsAdded);
    }

    /// <exception cref="CommandException">The value has an added property.</exception>
    public static void RequireNone(object? value)
    {
        if (Of(value) is [var added, ..])
        {
            throw CommandException.InvalidArgument(
                $"the property {added.Name} was added to a {PSObject.AsPSObject(value).BaseObject.GetType().Name}, and would not be sent; "
                + "put both values into a hashtable or a custom object",
                "Or remove the property.");
        }
    }

    private static bool IsAdded(PSPropertyInfo property) => property is not PSProperty && property.IsInstance && !Automatic.Contains(property.Name);
}
