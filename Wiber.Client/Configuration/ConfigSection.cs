using Wiber.Client.Text;
using Wiber.Client.Toml;

namespace Wiber.Client.Configuration;

/// <summary>
/// A table of the file with the keys it may have. Reads typed values; every fault becomes a message with file, line and full key.
/// Unknown keys are refused first, for a misspelt key is a better message than the missing one it stands for.
/// An environment variable takes precedence over the file's value, and its errors name the variable.
/// </summary>
internal sealed class ConfigSection
{
    private const string IdKey = "id";

    private readonly TomlTable _table;
    private readonly string _path;
    private readonly string _sourceName;
    private readonly IReadOnlyList<SettingVariable> _variables;

    public ConfigSection(
        TomlTable table, string path, string sourceName, string[] knownKeys, IReadOnlyList<SettingVariable> variables)
    {
        _table = table;
        _path = path;
        _sourceName = sourceName;
        _variables = variables;
        if (variables.Select(KeyOf).FirstOrDefault(key => !knownKeys.Contains(key, StringComparer.Ordinal)) is { } unknown)
        {
            throw Error(unknown, $"unknown {(IsRoot ? "table" : "key")}; {Spelling.Suggest(unknown, knownKeys)}");
        }

        foreach (TomlEntry entry in table.Entries)
        {
            if (!knownKeys.Contains(entry.Key, StringComparer.Ordinal))
            {
                throw Error(entry.Key, $"unknown {KindOf(entry.Value)}; {Spelling.Suggest(entry.Key, knownKeys)}");
            }
        }
    }

    private bool IsRoot => _path.Length == 0;

    public bool Has(string key) => _table.TryGet(key, out _) || FindVariable(key) is not null;

    /// <summary>Line of a key, or of the section if it does not have the key.</summary>
    public int LineOf(string key) => _table.TryGet(key, out TomlEntry? entry) ? entry.KeyPosition.Line : _table.Position.Line;

    /// <summary>Where a key is set, for messages: a line or a variable.</summary>
    public string OriginOf(string key) =>
        FindVariable(key)?.Name ?? (LineOf(key) is > 0 and var line ? $"line {line}" : "the environment");

    public ClusterConfigException Error(string key, string detail) => FindVariable(key) is { } variable
        ? new(variable.Name, null, FullKey(key), detail)
        : new(LineOf(key) > 0 ? _sourceName : "environment", LineOf(key) > 0 ? LineOf(key) : null, FullKey(key), detail);

    public string RequiredString(string key) => OptionalString(key) ?? throw Missing(key);

    public string? OptionalString(string key) => FindVariable(key)?.Value ?? Find<TomlString>(key, "a string")?.Value;

    public string RequiredPath(string key) => OptionalPath(key) ?? throw Missing(key);

    /// <summary>A path as it stands there, or null.</summary>
    public string? OptionalPath(string key) => OptionalString(key) switch
    {
        null => null,
        { Length: > 0 } path when !path.Contains('\0', StringComparison.Ordinal) => path,
        _ => throw Error(key, "must be a non-empty path without NUL characters"),
    };

    public bool? OptionalBoolean(string key) => Find<TomlBoolean>(key, "true or false")?.Value;

    public int RequiredInteger(string key, int min, int max) => OptionalInteger(key, min, max) ?? throw Missing(key);

    public int? OptionalInteger(string key, int min, int max) =>
        (int?)OptionalLong(key, min, max);

    public long? OptionalLong(string key, long min, long max) =>
        Find<TomlInteger>(key, "an integer") is { } value ? InRange(key, value.Value, min, max) : null;

    /// <summary>An array of exactly so many integers, or null.</summary>
    public int[]? OptionalIntegers(string key, int count, int min, int max)
    {
        if (FindValue(key) is not { } found)
        {
            return null;
        }

        return found is TomlArray array && array.Count == count && array.All(value => value is TomlInteger)
            ? array.Select(value => (int)InRange(key, ((TomlInteger)value).Value, min, max)).ToArray()
            : throw Error(key, $"must be an array of {count} integers");
    }

    /// <summary>An array of so many strings at most, or null.</summary>
    public string[]? OptionalStrings(string key, int countMax)
    {
        if (FindValue(key) is not { } found)
        {
            return null;
        }

        return found is TomlArray array && array.Count <= countMax && array.All(value => value is TomlString)
            ? array.Select(value => ((TomlString)value).Value).ToArray()
            : throw Error(key, $"must be an array of at most {countMax} strings");
    }

    public ConfigSection RequiredTable(string key, string[] knownKeys) =>
        OptionalTable(key, knownKeys) ?? throw Error(key, $"the table [{key}] is missing");

    public ConfigSection? OptionalTable(string key, string[] knownKeys)
    {
        SettingVariable[] variables = [.. _variables.Where(each => each.Table == key)];
        TomlTable? found = Find<TomlTable>(key, $"a table; write [{key}]");
        return found is null && variables.Length == 0
            ? null
            : new ConfigSection(found ?? CreateTable(), FullKey(key), _sourceName, knownKeys, variables);
    }

    /// <summary>The elements of an array of tables, followed by those whose id only variables name.</summary>
    public IReadOnlyList<ConfigSection> Tables(string key, string[] knownKeys)
    {
        string expected = $"an array of tables; write [[{key}]]";
        IEnumerable<TomlValue> values = Find<TomlArray>(key, expected) ?? Enumerable.Empty<TomlValue>();
        List<TomlTable> tables = [.. values.Select(value => value as TomlTable ?? throw Error(key, $"must be {expected}"))];
        SettingVariable[] variables = [.. _variables.Where(each => each.Table == key)];
        foreach (SettingVariable variable in variables)
        {
            if (variable.Node is { } id && !tables.Any(table => variable.IsFor(IdOf(table))))
            {
                tables.Add(CreateTable());
                tables[^1].Add(new TomlKey(IdKey, default), new TomlString(default, id));
            }
        }

        // The last variable wins, so those for one element follow those for all.
        return tables.Select((table, i) => new ConfigSection(
            table,
            $"{FullKey(key)}[{i}]",
            _sourceName,
            knownKeys,
            [.. variables.Where(each => each.Node is null), .. variables.Where(each => each.IsFor(IdOf(table)))])).ToArray();
    }

    /// <summary>Creates a table that is not in the file, and so has line 0.</summary>
    private static TomlTable CreateTable() => new(default, TomlTableOrigin.Header);

    private static string IdOf(TomlTable table) =>
        table.TryGet(IdKey, out TomlEntry? entry) && entry.Value is TomlString id ? id.Value : "";

    private static string KindOf(TomlValue value) =>
        value is TomlTable or TomlArray { IsArrayOfTables: true } ? "table" : "key";

    private T? Find<T>(string key, string expected)
        where T : TomlValue
    {
        if (FindValue(key) is not { } found)
        {
            return null;
        }

        return found as T ?? throw Error(key, $"is {found.TypeName} but must be {expected}");
    }

    private TomlValue? FindValue(string key) =>
        !IsRoot && FindVariable(key) is { } variable ? variable.ParseValue()
        : _table.TryGet(key, out TomlEntry? entry) ? entry.Value
        : null;

    private SettingVariable? FindVariable(string key) => _variables.LastOrDefault(each => KeyOf(each) == key);

    private string KeyOf(SettingVariable variable) => IsRoot ? variable.Table : variable.Key;

    private long InRange(string key, long value, long min, long max) =>
        value >= min && value <= max ? value : throw Error(key, $"{value} is out of range; it must be between {min} and {max}");

    private ClusterConfigException Missing(string key) => Error(key, "this required key is missing");

    private string FullKey(string key) => IsRoot ? TomlText.Key(key) : $"{_path}.{TomlText.Key(key)}";
}
