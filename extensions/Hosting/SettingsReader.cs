using System.Globalization;
using Microsoft.Extensions.Configuration;
using Wiber.Protocol.Text;

namespace Wiber.Client.Hosting;

/// <summary>
/// Reads options from a configuration section. The configuration binder needs reflection for init-only properties, ignores a
/// misspelled key, and reads the timeout <c>10</c> as ten days.
/// </summary>
internal sealed class SettingsReader(IConfiguration section)
{
    private readonly List<string> _keys = [];

    /// <summary>Reads a setting for which an empty value differs from none.</summary>
    public string? ReadExact(string key)
    {
        _keys.Add(key);
        IConfigurationSection setting = section.GetSection(key);
        return setting.GetChildren().Any()
            ? throw new InvalidOperationException($"{setting.Path} is a list or a section, but must be a single value")
            : setting.Value;
    }

    /// <summary>An empty value is a placeholder, which must not hide a default such as WIBER_TOKEN.</summary>
    public string? ReadText(string key) => ReadExact(key) is { Length: > 0 } text ? text : null;

    public bool? ReadBoolean(string key) => Read<bool>(key, "true or false", text => bool.TryParse(text, out bool value) ? value : null);

    public int? ReadInteger(string key) => Read<int>(
        key, "an integer", text => int.TryParse(text, CultureInfo.InvariantCulture, out int value) ? value : null);

    public TimeSpan? ReadTime(string key) => Read(key, "a time such as 10s, 1h30m or 00:00:10", ParseTime);

    public FetchStart? ReadStart(string key) => Read<FetchStart>(key, "Earliest or Latest", text => text.ToUpperInvariant() switch
    {
        "EARLIEST" => FetchStart.Earliest,
        "LATEST" => FetchStart.Latest,
        _ => null,
    });

    public ReadConsistency? ReadLevel(string key) => Read<ReadConsistency>(
        key, "Linearizable or Local", text => Enum.TryParse(text, ignoreCase: true, out ReadConsistency value) && Enum.IsDefined(value) ? value : null);

    /// <summary>Rejects a value that was not read. Subsections belong to the application.</summary>
    public void RejectUnknownKeys()
    {
        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (!string.IsNullOrEmpty(child.Value) && !_keys.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
            {
                throw new InvalidOperationException($"{child.Path} is not a setting; the settings are {string.Join(", ", _keys)}");
            }
        }
    }

    private static TimeSpan? ParseTime(string text)
    {
        if (Quantity.TryParseTime(text, out long ms))
        {
            return ms < TimeSpan.MaxValue.TotalMilliseconds ? TimeSpan.FromMilliseconds(ms) : null;
        }

        return text.AsSpan().Count(':') == 2 && TimeSpan.TryParseExact(text, "c", null, out TimeSpan value) && value >= TimeSpan.Zero
            ? value
            : null;
    }

    private T? Read<T>(string key, string expected, Func<string, T?> parse)
        where T : struct => ReadText(key) is { } text
        ? parse(text) ?? throw new InvalidOperationException($"{section.GetSection(key).Path} is \"{text}\", but must be {expected}")
        : null;
}
