using System.Buffers.Binary;
using System.Globalization;
using Microsoft.Data.Sqlite;
using Wiber.Testing;

namespace Wiber.Trials.KilledSamples;

/// <summary>Copies and reads the files of a killed node. docs/internals/storage-format.md specifies them.</summary>
internal static class SampleFiles
{
    private const int HeaderBytes = 64;

    /// <summary>The kinds of entries in the record header.</summary>
    private enum EntryKind : byte
    {
        NoOp = 1,
        Messages = 2,
        Command = 3,
        Membership = 4,
    }

    /// <summary>The commands that <see cref="SampleWorkload"/> causes, with their numbers in the log.</summary>
    private enum CommandType : byte
    {
        TrimLog = 1,
        CreateTopic = 2,
        AlterTopic = 3,
        DeleteTopic = 4,
        DeleteMessage = 5,
        TrimPartitions = 6,
        CommitOffsets = 10,
        Reclaim = 15,
        CompactPartitions = 16,
        ReportSilence = 19,
        TrimToLimits = 27,
        ExchangeJobs = 31,
        SteerJobs = 33,
        MaintainQueue = 45,
        MaintainRuns = 48,
        PutSchedule = 70,
    }

    /// <summary>Copies a data folder, without the files of its process.</summary>
    public static void CopyData(string source, string target)
    {
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string name = Path.GetRelativePath(source, file);
            if (!SampleFolder.OfTheProcess.Contains(name.Split(Path.DirectorySeparatorChar)[0]))
            {
                string copy = Path.Combine(target, name);
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }
        }
    }

    /// <summary>Copies the files that a node writes when it votes and appends. The target keeps the segments that the source has deleted.</summary>
    public static void CopyLog(string source, string target)
    {
        string[] files = [.. ListSegments(source), Path.Combine(source, "vote"), .. Directory.GetFiles(source, "committed")];
        foreach (string file in files)
        {
            File.Copy(file, Path.Combine(target, Path.GetRelativePath(source, file)), overwrite: true);
        }
    }

    public static string[] ListSegments(string folder) =>
        [.. Directory.GetFiles(Path.Combine(folder, "log"), "*.log").Order(StringComparer.Ordinal)];

    public static long FirstIndexOf(string segment) => long.Parse(Path.GetFileNameWithoutExtension(segment), CultureInfo.InvariantCulture);

    public static long ReadAppliedIndex(string folder)
    {
        // SQLite would merge the write-ahead log of the sample.
        DirectoryInfo copy = Directory.CreateTempSubdirectory("wiber-sample-");
        foreach (string file in Directory.GetFiles(folder, "broker.db*"))
        {
            File.Copy(file, Path.Combine(copy.FullName, Path.GetFileName(file)));
        }

        try
        {
            using var connection = new SqliteConnection($"Data Source={Path.Combine(copy.FullName, "broker.db")};Pooling=False");
            connection.Open();
            using var query = new SqliteCommand("SELECT applied_index FROM meta", connection);
            return (long)query.ExecuteScalar()!;
        }
        finally
        {
            copy.Delete(recursive: true);
        }
    }

    /// <summary>Counts the entries after <paramref name="appliedIndex"/>, up to <paramref name="lastIndex"/> or the end of the log.</summary>
    /// <exception cref="InvalidDataException">The log has a gap, because the node deleted a segment between its kills.</exception>
    public static UnappliedTail ReadTail(string folder, long appliedIndex, long lastIndex = long.MaxValue)
    {
        SortedDictionary<string, int> counts = [];
        string[] segments = ListSegments(folder);
        long next = FirstIndexOf(segments[0]);
        foreach (string segment in segments)
        {
            if (FirstIndexOf(segment) != next)
            {
                throw new InvalidDataException($"{segment} does not continue the log at entry {next}; record the sample again");
            }

            ReadOnlySpan<byte> rest = File.ReadAllBytes(segment).AsSpan(HeaderBytes);
            for (; rest.Length >= HeaderBytes && BinaryPrimitives.ReadInt64LittleEndian(rest[8..]) == next; next++)
            {
                if (next > appliedIndex && next <= lastIndex)
                {
                    var kind = (EntryKind)rest[5];
                    string name = kind == EntryKind.Command ? $"{(CommandType)rest[HeaderBytes + 1]}" : $"{kind}";
                    counts[name] = counts.GetValueOrDefault(name) + 1;
                }

                int paddedBodyBytes = (BinaryPrimitives.ReadInt32LittleEndian(rest) + 7) & ~7;
                rest = rest[(HeaderBytes + paddedBodyBytes)..];
            }
        }

        return new UnappliedTail(appliedIndex, Math.Min(lastIndex, next - 1), counts);
    }
}
