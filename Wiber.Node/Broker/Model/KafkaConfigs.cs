using System.Globalization;

namespace Wiber.Node.Broker.Model;

/// <summary>The topic configs that Kafka clients have set, exactly as they were specified.</summary>
/// <param name="Text">One <c>name=value</c> line per config, sorted by name, in printable ASCII.</param>
internal sealed record KafkaConfigs(string Text)
{
    public const int CharsMax = 4096;

    public static readonly KafkaConfigs None = new("");

    public bool IsValid => Text.Length <= CharsMax && Text.All(each => each is '\n' or (>= ' ' and <= '~'))
        && Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).All(line => line.Contains('=', StringComparison.Ordinal));

    /// <summary>Whether Kafka clients see the leader's timestamps instead of the producers'.</summary>
    public bool IsLogAppendTime => Find("message.timestamp.type") == "LogAppendTime";

    /// <summary>The configs by name.</summary>
    public IEnumerable<(string Name, string Value)> All =>
        Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('=', 2))
            .Select(pair => (pair[0], pair[1]));

    /// <summary>Returns the value of a config, or null if it is not set.</summary>
    public string? Find(string name)
    {
        foreach (Range range in Text.AsSpan().Split('\n'))
        {
            ReadOnlySpan<char> line = Text.AsSpan(range);
            if (line.StartsWith(name, StringComparison.Ordinal) && line[name.Length..] is ['=', ..])
            {
                return line[(name.Length + 1)..].ToString();
            }
        }

        return null;
    }

    /// <summary>Returns a config that is a duration in milliseconds, or null if it is not set or means no limit.</summary>
    public long? FindDurationMs(string name) =>
        long.TryParse(Find(name), NumberStyles.None, CultureInfo.InvariantCulture, out long ms)
            && ms < TopicConfig.RetentionMsMax / 2
            ? ms
            : null;

    /// <summary>Sets a config, or removes it if the value is null.</summary>
    public KafkaConfigs With(string name, string? value) => new(string.Concat(
        All.Where(each => each.Name != name)
            .Select(each => $"{each.Name}={each.Value}\n")
            .Concat(value is null ? [] : [$"{name}={value}\n"])
            .Order(StringComparer.Ordinal)));
}
