using System.Buffers.Binary;
using System.Globalization;
using Wiber.Protocol.Messages;

namespace Wiber.Trials.Corruptions;

/// <summary>The intact records in the log of a data folder, found without the node's recovery code.</summary>
/// <param name="First">The first entry, according to the names of the segments.</param>
/// <param name="Records">The records, in log order.</param>
internal sealed record LogSurvey(long First, IReadOnlyList<SurveyedRecord> Records)
{
    private const int HeaderBytes = 64;
    private const int Alignment = 8;
    private const int VersionOffset = 4;
    private const int IndexOffset = 8;
    private const int BodyChecksumOffset = 48;
    private const int ChecksumOffset = 52;
    private const int MarkChecksumOffset = 60;

    public long Last => Records is [.., var last] ? last.Index : First - 1;

    public bool HasGaps => Records.DistinctBy(record => record.Index).Count() != Last - First + 1;

    public static LogSurvey Of(string folder)
    {
        string[] segments = Corruptor.List(folder, "log/*.log");
        long first = segments is [var path, ..] ? long.Parse(Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture) : 1;
        return new LogSurvey(first, [.. segments.SelectMany(Scan)]);
    }

    private static List<SurveyedRecord> Scan(string path)
    {
        var records = new List<SurveyedRecord>();
        byte[] content = Corruptor.Read(path);
        for (int position = HeaderBytes; position + HeaderBytes <= content.Length; position += Alignment)
        {
            ReadOnlySpan<byte> rest = content.AsSpan(position);
            int bodyBytes = BinaryPrimitives.ReadInt32LittleEndian(rest);
            if (rest[VersionOffset] != 0 && Matches(rest[..ChecksumOffset], rest[ChecksumOffset..])
                && Matches(rest[ChecksumOffset..MarkChecksumOffset], rest[MarkChecksumOffset..])
                && bodyBytes <= rest.Length - HeaderBytes && Matches(rest.Slice(HeaderBytes, bodyBytes), rest[BodyChecksumOffset..]))
            {
                records.Add(new(BinaryPrimitives.ReadInt64LittleEndian(rest[IndexOffset..]), path, position, HeaderBytes + bodyBytes));
            }
        }

        return records;
    }

    private static bool Matches(ReadOnlySpan<byte> data, ReadOnlySpan<byte> checksum) =>
        Crc32C.Compute(data) == BinaryPrimitives.ReadUInt32LittleEndian(checksum);
}

internal sealed record SurveyedRecord(long Index, string Path, int Position, int Bytes);
