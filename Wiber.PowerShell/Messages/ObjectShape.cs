using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Specialized;
using System.Dynamic;
using System.Reflection;

namespace Wiber.PowerShell.Messages;

/// <summary>How the instances of a .NET type become JSON.</summary>
internal enum ShapeKind
{
    /// <summary>Neither its items nor its properties are known to be all of its data.</summary>
    Unknown,
    List,
    Map,
    Record,

    /// <summary>A JObject or JArray of Json.NET, whose text is its JSON.</summary>
    JsonNetContainer,

    /// <summary>A JValue of Json.NET.</summary>
    JsonNetValue,
}

/// <summary>The shape of a .NET type that is not a scalar.</summary>
/// <param name="Kind">How it is written.</param>
/// <param name="Problem">For an unknown kind, the reason and the remedy.</param>
internal sealed record ObjectShape(ShapeKind Kind, string? Problem = null)
{
    public const string SelectRemedy = "choose its properties with Select-Object, or convert it to a string";

    private static readonly ConcurrentDictionary<Type, ObjectShape> Shapes = [];

    /// <summary>The members that describe a collection, and hold no data of their own. The last belongs to $PSBoundParameters.</summary>
    private static readonly string[] CollectionMembers =
        ["Count", "Keys", "Values", "Current", "IsReadOnly", "IsFixedSize", "IsSynchronized", "SyncRoot", "BoundPositionally"];

    public static ObjectShape Of(object value) => Shapes.GetOrAdd(value.GetType(), Classify);

    private static ObjectShape Classify(Type type)
    {
        // The module does not reference these libraries.
        switch (type.Namespace, type.Name)
        {
            case ("Newtonsoft.Json.Linq", "JObject" or "JArray"):
                return new(ShapeKind.JsonNetContainer);
            case ("Newtonsoft.Json.Linq", "JValue"):
                return new(ShapeKind.JsonNetValue);
            case ("Newtonsoft.Json.Linq", _):
                return new(ShapeKind.Unknown, $"is a {type.Name}, which is only a part of a JSON value; pass its object as an argument");
            case ("Microsoft.PowerShell.Commands.Internal.Format", _):
                return new(ShapeKind.Unknown, "is output of Format-Table or a similar cmdlet; remove that cmdlet, or add Out-String");
        }

        if (type.IsAssignableTo(typeof(IEnumerable)))
        {
            return ClassifyCollection(type);
        }

        if (type.IsAssignableTo(typeof(IDisposable)))
        {
            return Reject(type, "is a live resource");
        }

        return type.IsAssignableTo(typeof(DynamicObject)) ? Reject(type, "computes its properties") : new(ShapeKind.Record);
    }

    private static ObjectShape ClassifyCollection(Type type)
    {
        if (type.IsAssignableTo(typeof(NameObjectCollectionBase)) || (type.IsArray && type.GetArrayRank() > 1))
        {
            return Reject(type, "is not a simple list");
        }

        if (type.GetMembers(BindingFlags.Public | BindingFlags.Instance).FirstOrDefault(HoldsData) is { } member)
        {
            return Reject(type, $"has both items and the property {member.Name}");
        }

        // The groups of a match are both, and enumerate their values.
        bool isMap = type.IsAssignableTo(typeof(IDictionary)) || type.IsAssignableTo(typeof(StringDictionary))
            || (type.GetInterfaces().Any(IsGenericMap) && !type.IsAssignableTo(typeof(IList)));
        return new(isMap ? ShapeKind.Map : ShapeKind.List);
    }

    private static bool IsGenericMap(Type type) => type.IsGenericType
        && (type.GetGenericTypeDefinition() == typeof(IDictionary<,>) || type.GetGenericTypeDefinition() == typeof(IReadOnlyDictionary<,>));

    /// <summary>Whether a member of a collection can have data that its items lack, like the key of a grouping.</summary>
    private static bool HoldsData(MemberInfo member)
    {
        // The compiler gives an iterator public fields, whose names begin with a bracket.
        bool isValue = member is FieldInfo { Name: not ['<', ..] } || (member is PropertyInfo property && property.GetIndexParameters() is []);
        string owner = member.DeclaringType!.Namespace ?? "";
        bool isOfRuntime = owner == "System" || owner.StartsWith("System.Collections", StringComparison.Ordinal);
        bool describesItems = CollectionMembers.Contains(member.Name) && member is PropertyInfo { SetMethod: null or { IsPublic: false } };
        return isValue && !isOfRuntime && !describesItems;
    }

    private static ObjectShape Reject(Type type, string reason) => new(ShapeKind.Unknown, $"is a {type.Name}, which {reason}; {SelectRemedy}");
}
