using System.Collections;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Management.Automation;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// A hashtable in a job's payload. Like a custom object, it keeps the order of its keys, and they are its only visible
/// properties.
/// </summary>
public sealed class WiberHashtable : Hashtable, IEnumerable
{
    private readonly List<object> _order = [];

    internal WiberHashtable(IEnumerable<(string Name, object? Value)> entries)
        : base(KeyComparer.Instance)
    {
        foreach ((string name, object? value) in entries)
        {
            if (!ContainsKey(name))
            {
                _order.Add(name);
            }

            this[name] = value;
        }
    }

    /// <inheritdoc/>
    [Hidden]
    public override ICollection Keys => Snapshot().Keys;

    /// <inheritdoc/>
    [Hidden]
    public override ICollection Values => Snapshot().Values;

    /// <inheritdoc/>
    [Hidden]
    public override int Count => base.Count;

    /// <inheritdoc/>
    [Hidden]
    public override bool IsFixedSize => false;

    /// <inheritdoc/>
    [Hidden]
    public override bool IsReadOnly => false;

    /// <inheritdoc/>
    [Hidden]
    public override bool IsSynchronized => false;

    /// <inheritdoc/>
    [Hidden]
    public override object SyncRoot => this;

    /// <inheritdoc/>
    public override IDictionaryEnumerator GetEnumerator() => Snapshot().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns the text of a custom object, such as <c>@{Name=ana}</c>.</summary>
    public override string ToString() =>
        $"@{{{string.Join("; ", Keys.Cast<object>().Select(key => $"{key}={Describe(this[key])}"))}}}";

    /// <summary>A custom object omits its nested objects, so a cycle cannot recurse.</summary>
    private static string Describe(object? value) => value switch
    {
        null or WiberHashtable or PSObject { BaseObject: PSCustomObject or WiberHashtable } => "",
        Array => value.GetType().ToString(),
        _ => PSObject.AsPSObject(value).ToString(null, System.Globalization.CultureInfo.InvariantCulture),
    };

    private OrderedDictionary Snapshot()
    {
        var ordered = new OrderedDictionary(KeyComparer.Instance);
        foreach (object key in _order.Where(ContainsKey).Concat(base.Keys.Cast<object>()).Where(key => !ordered.Contains(key)))
        {
            ordered.Add(key, this[key]);
        }

        return ordered;
    }

    /// <summary>JSON stores every key as text, and the key 1 must still find its value.</summary>
    private sealed class KeyComparer : IEqualityComparer
    {
        public static readonly KeyComparer Instance = new();

        public new bool Equals(object? x, object? y) => StringComparer.OrdinalIgnoreCase.Equals(TextOf(x), TextOf(y));

        public int GetHashCode(object obj) => StringComparer.OrdinalIgnoreCase.GetHashCode(TextOf(obj));

        private static string TextOf(object? key) => key as string ?? LanguagePrimitives.ConvertTo<string>(key);
    }
}

/// <summary>Exposes the keys of a <see cref="WiberHashtable"/> as properties, for example to bind parameters by name.</summary>
public sealed class WiberHashtableAdapter : PSPropertyAdapter
{
    /// <inheritdoc/>
    public override Collection<PSAdaptedProperty> GetProperties(object baseObject) =>
        [.. ((Hashtable)baseObject).Keys.OfType<string>().Select(name => GetProperty(baseObject, name))
            .OfType<PSAdaptedProperty>()];

    /// <inheritdoc/>
    public override PSAdaptedProperty? GetProperty(object baseObject, string propertyName) =>
        ((Hashtable)baseObject).ContainsKey(propertyName) && ObjectReader.IsPropertyName(propertyName)
            ? new PSAdaptedProperty(propertyName, baseObject)
            : null;

    /// <inheritdoc/>
    public override string GetPropertyTypeName(PSAdaptedProperty adaptedProperty) => typeof(object).FullName!;

    /// <inheritdoc/>
    public override object? GetPropertyValue(PSAdaptedProperty adaptedProperty) =>
        ((Hashtable)adaptedProperty.Tag)[adaptedProperty.Name];

    /// <inheritdoc/>
    public override void SetPropertyValue(PSAdaptedProperty adaptedProperty, object value) =>
        ((Hashtable)adaptedProperty.Tag)[adaptedProperty.Name] = value;

    /// <inheritdoc/>
    public override bool IsGettable(PSAdaptedProperty adaptedProperty) => true;

    /// <inheritdoc/>
    public override bool IsSettable(PSAdaptedProperty adaptedProperty) => true;
}
