using System.Globalization;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>
/// The furthest end that the log may have had before a cut. It is the name of an empty file, <c>uncertain-TERM-INDEX</c>, which
/// needs no free space and has no content to corrupt.
/// </summary>
internal static class UncertainEnd
{
    public const string Prefix = "uncertain-";

    /// <summary>Returns the default value if the end of the log is certain.</summary>
    public static LogEnd Read(IDisk disk) => List(disk).Select(Parse).DefaultIfEmpty().Max();

    public static bool IsRecorded(IDisk disk) => List(disk).Count > 0;

    public static void Record(IDisk disk, LogEnd end)
    {
        disk.Create($"{Prefix}{end.Term}-{end.Index}", 0).Dispose();
        disk.SyncFolder("");
    }

    public static void Lower(IDisk disk, LogEnd end)
    {
        Record(disk, end);
        List(disk).FindAll(name => Parse(name) > end).ForEach(disk.Delete);
        disk.SyncFolder("");
    }

    public static void Clear(IDisk disk)
    {
        List(disk).ForEach(disk.Delete);
        disk.SyncFolder("");
    }

    private static List<string> List(IDisk disk) => [.. disk.List("").Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))];

    private static LogEnd Parse(string name) =>
        name.Split('-') is [_, var termText, var indexText]
        && ulong.TryParse(termText, CultureInfo.InvariantCulture, out ulong term)
        && ulong.TryParse(indexText, CultureInfo.InvariantCulture, out ulong index)
            ? new LogEnd(new Term(term), new LogIndex(index))
            : LogEnd.Unknown;
}
