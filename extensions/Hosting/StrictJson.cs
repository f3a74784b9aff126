using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Wiber.Client.Hosting;

/// <summary>
/// Derives the metadata for reading from the application's. It rejects a payload that lacks a constructor parameter without a
/// default value, or has two values for one property. A date keeps its day.
/// </summary>
internal static class StrictJson
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Options = [];

    public static JsonTypeInfo<T> Of<T>(JsonTypeInfo<T> json) =>
        (JsonTypeInfo<T>)Options.GetValue(json.Options, Tighten).GetTypeInfo(typeof(T));

    private static JsonSerializerOptions Tighten(JsonSerializerOptions options)
    {
        var strict = new JsonSerializerOptions(options)
        {
            RespectRequiredConstructorParameters = true,
            AllowDuplicateProperties = false,
            TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(SetRequiredProperties),
        };
        strict.MakeReadOnly();
        return strict;
    }

    private static void SetRequiredProperties(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (property.AssociatedParameter is { IsMemberInitializer: false })
            {
                property.IsRequired &= !MayBeOmitted(property);
            }
            else if (property.Set is not null && IsStructParameter(property))
            {
                property.IsRequired |= !MayBeOmitted(property);
            }
        }
    }

    /// <summary>Whether the application's own settings omit the property, as <c>WhenWritingNull</c> does.</summary>
    private static bool MayBeOmitted(JsonPropertyInfo property)
    {
        object[] attributes = property.AttributeProvider?.GetCustomAttributes(inherit: true) ?? [];
        JsonIgnoreCondition condition =
            attributes.OfType<JsonIgnoreAttribute>().FirstOrDefault()?.Condition ?? property.Options.DefaultIgnoreCondition;
        return !attributes.OfType<JsonRequiredAttribute>().Any() && condition switch
        {
            JsonIgnoreCondition.Never => property.IsExtensionData,
            JsonIgnoreCondition.WhenWritingNull => property.IsGetNullable,
            _ => true,
        };
    }

    /// <summary>The serializer sets the properties of a record struct instead of calling its constructor.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed application marks it with [JsonConstructor].")]
    private static bool IsStructParameter(JsonPropertyInfo property) =>
        property is { DeclaringType.IsValueType: true, AttributeProvider: MemberInfo member }
        && property.DeclaringType.GetConstructors() is [var constructor]
        && constructor.GetParameters().Any(each => each.Name == member.Name && !each.HasDefaultValue);
}
