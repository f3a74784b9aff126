using System.Collections;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Management.Automation;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// A hashtable in a payload. Like a custom object, it keeps the order of its keys, and they are its only visible properties. Only
/// the keys that differ from another key in nothing but case are case-sensitive.
/// </summary>
public sealed class WiberHashtable : Hashtable, IEnumerable
{
    private readonly List<object> _order = [];

    /// <exception cref="InvalidOperationException">A name occurs twice.</exception>
    internal WiberHashtable((string Name, object? Value)[] entries)
        : base(new KeyComparer(entries.Select(each => each.Name)))
    {
        foreach ((string name, object? value) in entries)
        {
            _order.Add(ContainsKey(name) ? throw new InvalidOperationException($"an object has the name \"{name}\" twice") : name);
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

    /// <summary>Returns the hashtable as JSON.</summary>
    public override string ToString() => JsonText.Of(PSObject.AsPSObject(this));

    private OrderedDictionary Snapshot()
    {
        var ordered = new OrderedDictionary(EqualityComparer);
        foreach (object key in _order.Where(ContainsKey).Concat(base.Keys.Cast<object>()).Where(key => !ordered.Contains(key)))
        {
            ordered.Add(key, this[key]);
        }

        return ordered;
    }

    /// <summary>JSON stores every key as text, and the key 1 must still find its value.</summary>
    private sealed class KeyComparer(IEnumerable<string> names) : IEqualityComparer
    {
        private readonly HashSet<string> _caseSensitive = new(
            names.GroupBy(name => name, StringComparer.OrdinalIgnoreCase).Where(same => same.Count() > 1).Select(same => same.Key),
            StringComparer.OrdinalIgnoreCase);

        public new bool Equals(object? x, object? y) => ComparerOf(x).Equals(TextOf(x), TextOf(y));

        public int GetHashCode(object obj) => ComparerOf(obj).GetHashCode(TextOf(obj));

        private StringComparer ComparerOf(object? key) =>
            _caseSensitive.Contains(TextOf(key)) ? StringComparer.Ordinal : StringComparer.OrdinalIgnoreCase;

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
