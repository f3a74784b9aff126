using System.Diagnostics.CodeAnalysis;
using Wiber.Client.Configuration;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Text;

namespace Wiber.Client.Kafka;

/// <summary>Specifies how to connect to an Apache Kafka cluster.</summary>
/// <param name="Brokers">The bootstrap servers, such as <c>broker1:9092,broker2:9092</c>.</param>
public sealed record KafkaPlace(string Brokers)
{
    /// <summary>The prefix that marks an otherwise ambiguous address as a Kafka cluster.</summary>
    public const string Scheme = "kafka://";

    private const string BrokersSetting = "bootstrap.servers";
    private const string FileExtension = ".properties";
    private const int FileBytesMax = 1 << 20;

    /// <summary>Gets the librdkafka settings other than the bootstrap servers, such as <c>sasl.password</c>.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    /// <summary>Gets the path of the file that the settings were read from, or null.</summary>
    public string? File { get; init; }

    /// <summary>Determines whether a string unambiguously refers to a Kafka cluster.</summary>
    public static bool IsPlace(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            || text.EndsWith(FileExtension, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Tries to parse a comma-separated list of brokers, or the path of a librdkafka settings file with one <c>name=value</c>
    /// per line, as used by kcat. The <see cref="Scheme"/> prefix is optional.
    /// </summary>
    /// <param name="text">The text to parse.</param>
    /// <param name="place">The connection settings.</param>
    /// <param name="problem">On failure, an error message for the user.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static bool TryParse(string text, [NotNullWhen(true)] out KafkaPlace? place, out string problem)
    {
        ArgumentNullException.ThrowIfNull(text);
        string rest = text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? text[Scheme.Length..] : text;
        bool isFile = rest.EndsWith(FileExtension, StringComparison.OrdinalIgnoreCase) || System.IO.File.Exists(rest);
        return isFile ? TryRead(Path.GetFullPath(rest), out place, out problem) : TryParseBrokers(rest, out place, out problem);
    }

    /// <summary>Returns a string that <see cref="TryParse"/> accepts and that contains no secrets.</summary>
    public override string ToString() => Scheme + (File ?? Brokers);

    /// <summary>Determines whether two instances have the same string representation.</summary>
    public bool Equals(KafkaPlace? other) => other?.ToString() == ToString();

    /// <inheritdoc/>
    public override int GetHashCode() => ToString().GetHashCode(StringComparison.Ordinal);

    private static bool TryParseBrokers(string text, [NotNullWhen(true)] out KafkaPlace? place, out string problem)
    {
        var brokers = new List<string>();
        place = null;
        problem = "";
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (!HostAndPort.TrySplit(part, out string host, out int? port) || Uri.CheckHostName(host) == UriHostNameType.Unknown)
            {
                problem = $"\"{part}\" is neither a broker address, such as broker1:9092, nor an existing settings file";
                return false;
            }

            brokers.Add(HostAndPort.Join(host, port ?? KafkaAddress.PortDefault));
        }

        problem = brokers.Count == 0 ? "specify at least one broker, such as broker1:9092" : "";
        place = brokers.Count == 0 ? null : new KafkaPlace(string.Join(',', brokers));
        return place is not null;
    }

    private static bool TryRead(string path, [NotNullWhen(true)] out KafkaPlace? place, out string problem)
    {
        place = null;
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        int number = 0;
        foreach (ReadOnlySpan<char> each in InputText.ReadFile(path, FileBytesMax).AsSpan().EnumerateLines())
        {
            number++;
            ReadOnlySpan<char> line = each.Trim();
            if (line.IsEmpty || line[0] is '#' or '!')
            {
                continue;
            }

            int equals = line.IndexOf('=');
            if (equals < 1)
            {
                problem = $"{path}, line {number}: expected a setting such as security.protocol=sasl_ssl";
                return false;
            }

            settings[line[..equals].TrimEnd().ToString()] = line[(equals + 1)..].TrimStart().ToString();
        }

        if (!settings.Remove(BrokersSetting, out string? brokers))
        {
            problem = $"{path} does not specify the brokers; add {BrokersSetting}=broker1:9092";
            return false;
        }

        bool isRead = TryParseBrokers(brokers, out place, out problem);
        problem = isRead ? "" : $"{path}, {BrokersSetting}: {problem}";
        place = place is null ? null : place with { File = path, Settings = settings };
        return place is not null;
    }
}
