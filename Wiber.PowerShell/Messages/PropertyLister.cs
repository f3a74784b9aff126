using System.Collections.ObjectModel;
using System.Management.Automation;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Lists the properties of objects, with the result of <see cref="PSObject.Properties"/>. That enumeration attaches five member sets
/// to each object, and takes several times as long as reading a row's own members. An instance serves one command, because a later
/// command can see new type data. Not thread-safe.
/// </summary>
internal sealed class PropertyLister
{
    private const int KnownTypesMax = 16;

    private readonly List<(string[] TypeNames, bool HasTypeData)> _knownTypes = [];

    public PSPropertyInfo[] List(PSObject value)
    {
        if (value.BaseObject is PSCustomObject or JsonPayload && HasOnlyOwnProperties(value) && FindOwn(value) is { } own)
        {
            return own;
        }

        return [.. value.Properties];
    }

    /// <summary>Returns the properties of the instance itself, or null if this PowerShell does not expose them.</summary>
    public static PSPropertyInfo[]? FindOwn(PSObject value)
    {
        if (EngineInternals.FindInstanceMembers(value) is not { } members)
        {
            return null;
        }

        List<PSPropertyInfo>? properties = null;
        foreach (PSMemberInfo member in members)
        {
            // PowerShell adds this hidden property when it lists the others.
            if (member is PSPropertyInfo property and not PSCodeProperty { Name: "pstypenames" })
            {
                (properties ??= []).Add(property);
            }
        }

        return properties?.ToArray() ?? [];
    }

    private bool HasOnlyOwnProperties(PSObject value)
    {
        // The object itself would keep a copy of its type names for as long as it lives, in a table that slows every collection.
        Collection<string> names = new PSObject(value).TypeNames;
        foreach ((string[] known, bool hasTypeData) in _knownTypes)
        {
            if (AreEqual(known, names))
            {
                return !hasTypeData;
            }
        }

        // A deserialized object has lost the name of its class, and has adapted properties.
        bool isDeserialized = !names.Contains(value.BaseObject.GetType().FullName!);
        if (isDeserialized || _knownTypes.Count == KnownTypesMax)
        {
            return false;
        }

        var blank = new PSObject();
        blank.TypeNames.Clear();
        foreach (string name in names)
        {
            blank.TypeNames.Add(name);
        }

        _knownTypes.Add(([.. names], blank.Properties.Any()));
        return !_knownTypes[^1].HasTypeData;
    }

    private static bool AreEqual(string[] known, Collection<string> names)
    {
        bool areEqual = known.Length == names.Count;
        for (int i = 0; areEqual && i < known.Length; i++)
        {
            areEqual = known[i] == names[i];
        }

        return areEqual;
    }
}
