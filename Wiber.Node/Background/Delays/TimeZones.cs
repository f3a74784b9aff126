using NodaTime;
using NodaTime.TimeZones;

namespace Wiber.Node.Background.Delays;

/// <summary>Resolves time zones in the database that Noda Time embeds, so that every platform has the same names and rules.</summary>
internal static class TimeZones
{
    private static readonly Dictionary<string, string> IdsByName = TzdbDateTimeZoneSource.Default.CanonicalIdMap
        .Concat(TzdbDateTimeZoneSource.Default.WindowsMapping.PrimaryMapping)
        .DistinctBy(pair => pair.Key, StringComparer.OrdinalIgnoreCase)
        .ToDictionary(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether two names, such as UTC and Etc/UTC, mean the same zone.</summary>
    public static bool AreSame(string first, string second) =>
        IdsByName.GetValueOrDefault(first, first) == IdsByName.GetValueOrDefault(second, second);

    /// <summary>Finds a zone by its IANA or Windows name, ignoring case.</summary>
    /// <exception cref="FormatException">There is no such zone.</exception>
    public static DateTimeZone Find(string name) => IdsByName.TryGetValue(name, out string? id)
        ? DateTimeZoneProviders.Tzdb[id]
        : throw new FormatException(
            $"unknown time zone \"{name}\"; specify an IANA name such as Europe/Berlin, "
            + "or a Windows name such as \"W. Europe Standard Time\"");
}
