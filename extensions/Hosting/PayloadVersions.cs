using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Wiber.Client.Hosting;

/// <summary>Compares a child with the one that an earlier attempt of its parent stored, possibly in another version.</summary>
internal sealed class PayloadVersions
{
    /// <summary>The paths of the properties that the stored payload lacks, although its type had them.</summary>
    private readonly HashSet<string> _omitted;

    /// <summary>The paths of the current type's properties that the converted payload lacks.</summary>
    private readonly HashSet<string> _absent;

    private readonly HashSet<string> _dictionaries = [];

    private PayloadVersions(Message earlier, JsonElement converted, JsonTypeInfo json)
    {
        _absent = [.. AbsentProperty.List(converted, json, _dictionaries).Select(each => each.Path)];

        // Without a list, each of them may have existed, and accepting a value for it would drop a different child.
        _omitted = AbsentProperty.ReadOmitted(earlier) is { } listed ? [.. listed] : _absent;
    }

    [Flags]
    private enum Difference
    {
        None = 0,
        GainedProperty = 1,
        LostProperty = 2,

        /// <summary>Another value, or a replaced property, whose value the stored job would lack.</summary>
        Conflict = GainedProperty | LostProperty,
    }

    /// <summary>
    /// Whether a stored job has the same type and values, apart from properties that the type has either gained or lost.
    /// </summary>
    public static bool AreSameJob(Message earlier, object? job, JsonTypeInfo json)
    {
        if (JobType.Read(earlier) is not { } type || !JobType.Of(json.Type).Includes(type))
        {
            return false;
        }

        try
        {
            // The round trip drops the removed properties, and adds the new ones unless the serializer omits them.
            byte[] payload = earlier.GetBytes();
            using var stored = JsonDocument.Parse(payload, new() { MaxDepth = json.Options.MaxDepth });
            JsonElement converted = JsonSerializer.SerializeToElement(JsonSerializer.Deserialize(payload, json), json);
            return new PayloadVersions(earlier, converted, json)
                .Compare(stored.RootElement, converted, JsonSerializer.SerializeToElement(job, json), "") != Difference.Conflict;
        }
        catch (Exception error)
            when (error is JsonException or ArgumentException or NotSupportedException or InvalidOperationException)
        {
            return false;
        }
    }

    private static JsonElement? Find(JsonElement value, string name) =>
        value.TryGetProperty(name, out JsonElement found) ? found : null;

    private Difference Compare(JsonElement stored, JsonElement converted, JsonElement current, string path)
    {
        Difference difference = Difference.None;
        switch (stored.ValueKind, converted.ValueKind, current.ValueKind)
        {
            case (JsonValueKind.Object, JsonValueKind.Object, JsonValueKind.Object):
                foreach (string name in ((JsonElement[])[stored, converted, current])
                    .SelectMany(each => each.EnumerateObject()).Select(each => each.Name).Distinct())
                {
                    string inner = _dictionaries.Contains(path) ? AbsentProperty.EntriesOf(path) : AbsentProperty.Combine(path, name);
                    difference |= (Find(stored, name), Find(converted, name), Find(current, name)) switch
                    {
                        ({ } earlier, { } read, { } now) => Compare(earlier, read, now, inner),
                        (not null, null, null) => Difference.LostProperty,
                        (not null, _, _) => Difference.Conflict,
                        (null, _, var now) when _omitted.Contains(inner) => now is null ? Difference.None : Difference.Conflict,

                        // The type does not declare it, as with the key of a dictionary.
                        (null, null, _) when !_absent.Contains(inner) => Difference.Conflict,
                        _ => Difference.GainedProperty,
                    };
                }

                return difference;
            case (JsonValueKind.Array, JsonValueKind.Array, JsonValueKind.Array)
                when stored.GetArrayLength() == current.GetArrayLength()
                    && converted.GetArrayLength() == current.GetArrayLength():
                return stored.EnumerateArray().Zip(converted.EnumerateArray(), current.EnumerateArray())
                    .Aggregate(difference, (all, items) => all | Compare(items.First, items.Second, items.Third, path));
            default:
                return stored.GetRawText() == current.GetRawText() ? Difference.None : Difference.Conflict;
        }
    }
}
