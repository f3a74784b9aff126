using System.Text.Json;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Describes the values of a payload that JSON has no type for, so that the payload itself stays plain JSON. The
/// description is JSON with the payload's structure: a type name for a value, an object for the properties that have a
/// description, and an array whose last item also describes all later ones. In an object, the empty name has the type of the
/// object itself.
/// </summary>
internal static class PayloadTypes
{
    public const string Header = "wiber-types";

    /// <summary>Marks a payload as a row of a table, which may have more columns than a script has parameters.</summary>
    public const string RowHeader = "wiber-row";

    public const string Hashtable = nameof(Hashtable);

    private static readonly Type[] Scalars =
    [
        typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan), typeof(Guid),
        typeof(Version), typeof(Uri), typeof(double),
    ];

    /// <summary>Describes a value that is written as a string, or returns null if it is to stay one.</summary>
    public static string? OfString(Type type) =>
        Array.Find(Scalars, scalar => scalar.IsAssignableFrom(type)) is { } known ? $"\"{known.Name}\"" : null;

    /// <summary>Describes an array, or returns null if no item has a description.</summary>
    public static string? OfItems(IReadOnlyList<string?> items)
    {
        int count = items.Count;
        while (count > 1 && items[count - 1] == items[count - 2])
        {
            count--;
        }

        return count == 0 || (count == 1 && items[0] is null)
            ? null
            : $"[{string.Join(',', items.Take(count).Select(item => item ?? "null"))}]";
    }

    /// <summary>Describes an object, or returns null if neither it nor a property needs a description.</summary>
    public static string? OfProperties(IEnumerable<(string Name, string? Types)> properties, bool isHashtable = false)
    {
        // The order is fixed, so that equal hashtables in an array share one description.
        string[] parts =
        [
            .. isHashtable ? [$"\"\":\"{Hashtable}\""] : Array.Empty<string>(),
            .. properties.Where(each => each is { Name.Length: > 0, Types: not null })
                .Select(each => $"\"{JsonEncodedText.Encode(each.Name)}\":{each.Types}").Order(StringComparer.Ordinal),
        ];
        return parts.Length == 0 ? null : $"{{{string.Join(',', parts)}}}";
    }

    /// <summary>Whether a description fits into its header. It has only ASCII characters.</summary>
    public static bool Fits(string types) => types.Length <= MessageBatchLimits.WideHeaderValueBytesMax;
}
