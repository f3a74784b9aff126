using Tomlyn.Syntax;
using Wiber.Client.Configuration;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Configuration;

/// <summary>
/// A table of the file with the keys it may have. Reads typed values; every fault becomes a message with file, line and full key.
/// Unknown keys are refused first, for a misspelt key is a better message than the missing one it stands for.
/// An environment variable takes precedence over the file's value, and its errors name the variable.
/// </summary>
internal sealed class ConfigSection
{
    private const string IdKey = "id";

    private readonly ILookup<string, ConfigKey> _keys;
    private readonly int _line;
    private readonly string _path;
    private readonly string _sourceName;
    private readonly IReadOnlyList<SettingVariable> _variables;

    public ConfigSection(
        ILookup<string, ConfigKey> keys, int line, string path, string sourceName, string[] knownKeys, IReadOnlyList<SettingVariable> variables)
    {
        _keys = keys;
        _line = line;
        _path = path;
        _sourceName = sourceName;
        _variables = variables;
        if (variables.Select(KeyOf).FirstOrDefault(key => !knownKeys.Contains(key, StringComparer.Ordinal)) is { } unknown)
        {
            throw Error(unknown, $"unknown {(IsRoot ? "table" : "key")}; {Spelling.Suggest(unknown, knownKeys)}");
        }

        foreach (IGrouping<string, ConfigKey> uses in keys)
        {
            ConfigKey first = uses.First();
            if (!knownKeys.Contains(first.Name, StringComparer.Ordinal))
            {
                string kind = first.IsTable || first.Value is TableArraySyntax ? "table" : "key";
                throw Error(first.Name, $"unknown {kind}; {Spelling.Suggest(first.Name, knownKeys)}");
            }

            if (uses.Skip(1).FirstOrDefault(each => !Continues(each, first)) is { } duplicate)
            {
                throw new ClusterConfigException(sourceName, duplicate.Line, FullKey(first.Name), $"is already set on line {first.Line}");
            }
        }
    }

    private bool IsRoot => _path.Length == 0;

    public bool Has(string key) => _keys.Contains(key) || FindVariable(key) is not null;

    /// <summary>The line of a key, or of the section if it does not have the key. It is 0 if only variables define the section.</summary>
    public int LineOf(string key) => _keys[key].FirstOrDefault()?.Line ?? _line;

    /// <summary>Where a key is set, for messages: a line or a variable.</summary>
    public string OriginOf(string key) =>
        FindVariable(key)?.Name ?? (LineOf(key) is > 0 and var line ? $"line {line}" : "the environment");

    public ClusterConfigException Error(string key, string detail) => FindVariable(key) is { } variable
        ? new(variable.Name, null, FullKey(key), detail)
        : new(LineOf(key) > 0 ? _sourceName : "environment", LineOf(key) > 0 ? LineOf(key) : null, FullKey(key), detail);

    public string RequiredString(string key) => OptionalString(key) ?? throw Missing(key);

    public string? OptionalString(string key) => FindVariable(key)?.Value ?? Find<StringValueSyntax>(key, "a string")?.Value;

    public string RequiredPath(string key) => OptionalPath(key) ?? throw Missing(key);

    /// <summary>A path as it stands there, or null.</summary>
    public string? OptionalPath(string key) => OptionalString(key) switch
    {
        null => null,
        { Length: > 0 } path when !path.Contains('\0', StringComparison.Ordinal) => path,
        _ => throw Error(key, "must be a non-empty path without NUL characters"),
    };

    public bool? OptionalBoolean(string key) => Find<BooleanValueSyntax>(key, "true or false")?.Value;

    public int RequiredInteger(string key, int min, int max) => OptionalInteger(key, min, max) ?? throw Missing(key);

    public int? OptionalInteger(string key, int min, int max) =>
        (int?)OptionalLong(key, min, max);

    public long? OptionalLong(string key, long min, long max)
    {
        if (FindValue(key) is not { } found)
        {
            return null;
        }

        return ReadInteger(key, found, min, max) ?? throw WrongType(found, "an integer");
    }

    /// <summary>An array of exactly so many integers, or null.</summary>
    public int[]? OptionalIntegers(string key, int count, int min, int max)
    {
        if (FindValue(key) is not { } found)
        {
            return null;
        }

        long?[] values = found.Value is ArraySyntax ? [.. found.Elements.Select(each => ReadInteger(key, each, min, max))] : [];
        return values.Length == count && !values.Contains(null)
            ? Array.ConvertAll(values, value => (int)value!.Value)
            : throw Error(key, $"must be an array of {count} integers");
    }

    /// <summary>An array of so many strings at most, or null.</summary>
    public string[]? OptionalStrings(string key, int countMax)
    {
        if (FindValue(key) is not { } found)
        {
            return null;
        }

        return ReadArray<StringValueSyntax>(found) is { } values && values.Length <= countMax
            ? Array.ConvertAll(values, value => value.Value!)
            : throw Error(key, $"must be an array of at most {countMax} strings");
    }

    public ConfigSection RequiredTable(string key, string[] knownKeys) =>
        OptionalTable(key, knownKeys) ?? throw Error(key, $"the table [{key}] is missing");

    public ConfigSection? OptionalTable(string key, string[] knownKeys)
    {
        SettingVariable[] variables = [.. _variables.Where(each => each.Table == key)];
        if (FindValue(key) is { IsTable: false } other)
        {
            throw WrongType(other, $"a table; write [{key}]");
        }

        return Has(key) ? CreateSection([.. _keys[key]], FullKey(key), knownKeys, variables) : null;
    }

    /// <summary>The elements of an array of tables, followed by those whose id only variables name.</summary>
    public IReadOnlyList<ConfigSection> Tables(string key, string[] knownKeys)
    {
        string expected = $"an array of tables; write [[{key}]]";
        if (FindValue(key) is { Value: not (ArraySyntax or TableArraySyntax) } other)
        {
            throw WrongType(other, expected);
        }

        SettingVariable[] variables = [.. _variables.Where(each => each.Table == key)];
        var ids = new List<string>();
        var sections = new List<ConfigSection>();
        foreach (ConfigKey element in _keys[key].SelectMany(each => each.Elements))
        {
            if (element.Value is not (TableArraySyntax or InlineTableSyntax))
            {
                throw Error(key, $"must be {expected}");
            }

            Add([element], element.FindString(IdKey) ?? "", []);
        }

        foreach (SettingVariable variable in variables)
        {
            if (variable.Node is { } id && !ids.Exists(variable.IsFor))
            {
                Add([], id, [variable with { Key = IdKey, Value = id }]);
            }
        }

        return sections;

        void Add(ConfigKey[] table, string id, SettingVariable[] implied)
        {
            // The last variable wins, so those for one element follow those for all.
            SettingVariable[] own = [.. implied, .. variables.Where(each => each.Node is null), .. variables.Where(each => each.IsFor(id))];
            sections.Add(CreateSection(table, $"{FullKey(key)}[{sections.Count}]", knownKeys, own));
            ids.Add(id);
        }
    }

    /// <summary>A name may be repeated only as a <c>[[header]]</c>, or as the first part of dotted keys.</summary>
    private static bool Continues(ConfigKey key, ConfigKey first) =>
        (key.IsDotted && first.IsDotted) || (key.Value is TableArraySyntax && first.Value is TableArraySyntax);

    /// <summary>Returns null unless the value is an array whose elements all have this type.</summary>
    private static T[]? ReadArray<T>(ConfigKey key) => key.Value is ArraySyntax && key.Elements.All(each => each.Value is T)
        ? [.. key.Elements.Select(each => each.Value).Cast<T>()]
        : null;

    private ConfigSection CreateSection(ConfigKey[] table, string path, string[] knownKeys, SettingVariable[] variables)
    {
        ILookup<string, ConfigKey> keys = table.SelectMany(each => each.Children).ToLookup(each => each.Name);
        return new ConfigSection(keys, table.FirstOrDefault()?.Line ?? 0, path, _sourceName, knownKeys, variables);
    }

    private T? Find<T>(string key, string expected)
        where T : ValueSyntax =>
        FindValue(key) is { } found ? found.Value as T ?? throw WrongType(found, expected) : null;

    private ConfigKey? FindValue(string key) =>
        !IsRoot && FindVariable(key) is { } variable ? new ConfigKey([key], variable.ParseValue()) : _keys[key].FirstOrDefault();

    private SettingVariable? FindVariable(string key) => _variables.LastOrDefault(each => KeyOf(each) == key);

    private string KeyOf(SettingVariable variable) => IsRoot ? variable.Table : variable.Key;

    /// <summary>Returns null for a value of another type. A key that counts milliseconds also takes a duration.</summary>
    private long? ReadInteger(string key, ConfigKey found, long min, long max)
    {
        if (found.Value is IntegerValueSyntax number)
        {
            return InRange(key, number.Value, number.Token!.Text, min, max);
        }

        if (found.Value is not StringValueSyntax { Value: { } text } || !key.Split('_').Contains("ms"))
        {
            return null;
        }

        return Quantity.TryParseTime(text, out long ms)
            ? InRange(key, ms, $"{text} ({ms} ms)", min, max)
            : throw Error(key, Quantity.FindAmbiguity(text) ?? "must be an integer of milliseconds, or a duration such as \"1h30m\"");
    }

    private long InRange(string key, long value, string? written, long min, long max) =>
        value >= min && value <= max ? value : throw Error(key, $"{written} is out of range; it must be between {min} and {max}");

    private ClusterConfigException WrongType(ConfigKey key, string expected) => Error(key.Name, $"is {key.TypeName} but must be {expected}");

    private ClusterConfigException Missing(string key) => Error(key, "this required key is missing");

    private string FullKey(string key) => IsRoot ? key : $"{_path}.{key}";
}
