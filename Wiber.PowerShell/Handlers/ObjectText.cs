using System.Collections;
using System.Management.Automation;
using System.Net;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Describes an object in one line, such as <c>@{Name=ana; Sizes={1, 2}}</c>. PowerShell's formatter would take twice as long as
/// the rest of a short job.
/// </summary>
internal static class ObjectText
{
    private const int DepthMax = 2;
    private const int NestedItemsMax = 10;

    /// <summary>The text shares its size limit with the objects, so it must not repeat a large property.</summary>
    private const int PropertyCharsMax = 120;

    public static string Of(object? written) => Describe(written, depth: 0);

    /// <summary>
    /// Lists the properties of a .NET object whose text is only its type name. Getters can block, or return secrets, so this is
    /// only for kept output, which has the properties anyway, except for the password of a credential.
    /// </summary>
    public static string Expand(object written, string text) =>
        PSObject.AsPSObject(written).BaseObject is not NetworkCredential and var value && text == value.GetType().ToString()
            ? Describe(written, depth: 0, callsGetters: true)
            : text;

    private static string Describe(object? written, int depth, bool callsGetters = false)
    {
        var value = PSObject.AsPSObject(written ?? "");
        try
        {
            bool expands = depth < DepthMax;
            return value.BaseObject switch
            {
                string line => line,
                IDictionary table when expands => Join(table.Keys.Cast<object>().Select(key => Pair($"{key}", table[key]))),
                ICollection items when expands && depth > 0 => List(items),

                // PowerShell's text of a sequence has all its items, and it may be infinite.
                not ICollection when LanguagePrimitives.GetEnumerable(value) is { } items =>
                    expands ? List(items) : "{…}",
                _ => value.ToString() is var text && expands && IsDefaultText(value, text, callsGetters) && value.Properties.Any()
                    ? Join(value.Properties.Select(each => Pair(each.Name, Read(each))))
                    : text,
            };
        }
        catch (Exception error) when (error is RuntimeException or InvalidOperationException)
        {
            // A ToString method that throws, or a collection that another thread changes, must not fail the message.
            return value.BaseObject.GetType().ToString();
        }

        string Pair(string name, object? item) => $"{name}={Truncate(Describe(item, depth + 1)).ReplaceLineEndings(" ")}";

        string List(IEnumerable items)
        {
            object?[] first = [.. items.Cast<object?>().Take(NestedItemsMax + 1)];
            string shown = string.Join(", ", first.Take(NestedItemsMax).Select(item => Describe(item, depth + 1)));
            return first.Length > NestedItemsMax ? $"{{{shown}…}}" : $"{{{shown}}}";
        }
    }

    private static string Truncate(string text) => text.Length <= PropertyCharsMax
        ? text
        : $"{text.AsSpan(0, PropertyCharsMax - (char.IsHighSurrogate(text[PropertyCharsMax - 1]) ? 1 : 0))}…";

    private static string Join(IEnumerable<string> pairs) => $"@{{{string.Join("; ", pairs)}}}";

    /// <summary>Whether the text is only a type name, or the summary of a custom object, which omits nested values.</summary>
    private static bool IsDefaultText(PSObject value, string text, bool callsGetters) => value.BaseObject is PSCustomObject
        ? text.Length == 0 || text.StartsWith("@{", StringComparison.Ordinal) || value.TypeNames.Contains($"Deserialized.{text}")
        : callsGetters && text == value.BaseObject.GetType().ToString();

    private static object? Read(PSPropertyInfo property)
    {
        try
        {
            return property.Value;
        }
        catch (GetValueException)
        {
            return null;
        }
    }
}
