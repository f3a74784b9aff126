namespace Wiber.Trials.Corruptions;

/// <summary>Corrupts the files of one data folder, and keeps their older versions for that.</summary>
internal sealed class Corruptor(string folder)
{
    public const string ActiveSegment = "active segment";
    public const string Wal = "broker.db-wal";
    public const string CommitMark = "committed";
    public const string Spare = "spare";
    public const string Manifest = "archive/manifest";
    public const string Archive = "archive/*.archive";
    public const string LastWrite = "last write";

    private const string SealedSegment = "sealed segment";
    private const int PageBytes = 4096;
    private const int HeaderBytes = 100;
    private const int VersionsMax = 6;

    /// <summary>Those with the most structure appear twice.</summary>
    private static readonly string[] Kinds =
    [
        "identity", "vote", "members", "restored", "checkpoint", Manifest, Archive, CommitMark, Spare,
        "broker.db", "broker.db", Wal, Wal, ActiveSegment, ActiveSegment, SealedSegment, SealedSegment,
    ];

    private readonly List<Dictionary<string, byte[]>> _versions = [];

    public static string DrawKind(Random random) => Kinds[random.Next(Kinds.Length)];

    public static string[] List(string folder, string pattern)
    {
        try
        {
            return [.. Directory.GetFiles(folder, pattern).Order(StringComparer.Ordinal)];
        }
        catch (DirectoryNotFoundException)
        {
            // A rebuild has moved it.
            return [];
        }
    }

    /// <summary>Saves the current files as older versions, and resets the repair count, which would mark the disk as unreliable.</summary>
    public void BeginCase()
    {
        Array.ForEach(List(folder, "corrupt/repairs"), File.Delete);
        _versions.Add(Kinds.Except([Spare]).SelectMany(Find).Distinct().ToDictionary(path => path, Read));
        if (_versions.Count > VersionsMax)
        {
            _versions.RemoveAt(0);
        }
    }

    /// <summary>Draws again if the folder has no such file, or if the file would not change.</summary>
    public Corruption Corrupt(Random random, string? preferredKind = null)
    {
        if (preferredKind == LastWrite && LogSurvey.Of(folder).Records is [.., var last])
        {
            return CorruptRecord(last, new Random(random.Next()));
        }

        for (string kind = preferredKind ?? DrawKind(random); ; kind = DrawKind(random))
        {
            Damage damage = random.GetItems(Enum.GetValues<Damage>(), 1)[0];
            var details = new Random(random.Next());
            try
            {
                if (Find(kind) is [_, ..] paths && paths[details.Next(paths.Length)] is var path
                    && Read(path) is [_, ..] content && TryApply(path, content, damage, details) is { } detail)
                {
                    return new Corruption(kind, damage, path, detail, content);
                }
            }
            catch (FileNotFoundException)
            {
                // The node has just deleted it.
            }
        }
    }

    /// <summary>Zeros look like a write that never reached the disk.</summary>
    private static Corruption CorruptRecord(SurveyedRecord record, Random random)
    {
        byte[] content = Read(record.Path);
        bool isBit = random.Next(3) > 0;
        using FileStream file = Open(record.Path);
        int position = record.Position + (isBit ? random.Next(record.Bytes) : 0);
        file.Position = position;
        file.Write(isBit ? [(byte)(content[position] ^ 1)] : new byte[record.Bytes]);
        string detail = isBit ? $"byte {position - record.Position} of entry {record.Index}" : $"zeros over entry {record.Index}";
        return new Corruption(LastWrite, isBit ? Damage.Bit : Damage.Page, record.Path, detail, content);
    }

    private static FileStream Open(string path) => new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);

    public static byte[] Read(string path)
    {
        try
        {
            using FileStream file = Open(path);
            byte[] content = new byte[file.Length];
            return content[..file.ReadAtLeast(content, content.Length, throwOnEndOfStream: false)];
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            return [];
        }
    }

    private string[] Find(string kind) => kind switch
    {
        ActiveSegment => [.. Find("log/*.log").TakeLast(1)],
        SealedSegment => [.. Find("log/*.log").SkipLast(1)],
        _ => List(folder, kind),
    };

    private string? TryApply(string path, byte[] content, Damage damage, Random random)
    {
        // Preallocated space holds no data, and headers are too small to be hit by chance.
        int used = Math.Max(1, content.AsSpan().LastIndexOfAnyExcept((byte)0) + 1);
        int position = random.Next(random.Next(5) == 0 ? Math.Min(used, HeaderBytes) : used);
        using FileStream file = Open(path);
        switch (damage)
        {
            case Damage.Bit:
                int mask = 1 << random.Next(8);
                file.Position = position;
                file.WriteByte((byte)(content[position] ^ mask));
                return $"byte {position} XOR {mask}";
            case Damage.Page:
                int start = position / PageBytes * PageBytes;
                byte[] page = new byte[Math.Min(PageBytes, content.Length - start)];
                bool isNoise = random.Next(2) == 0 || !content.AsSpan(start, page.Length).ContainsAnyExcept((byte)0);
                random.NextBytes(isNoise ? page : []);
                file.Position = start;
                file.Write(page);
                return $"{(isNoise ? "noise" : "zeros")} from byte {start}";
            case Damage.Truncation:
                file.SetLength(position);
                return $"to {position} of {content.Length} bytes";
            case Damage.Deletion:
                File.Delete(path);
                return $"{content.Length} bytes";
            default:
                return TryRevert(file, path, content, random);
        }
    }

    private string? TryRevert(FileStream file, string path, byte[] content, Random random)
    {
        byte[][] older =
            [.. _versions.Select(each => each.GetValueOrDefault(path, [])).Where(each => each.Length > 0 && !each.SequenceEqual(content))];
        if (older.Length == 0)
        {
            return null;
        }

        byte[] copy = older[random.Next(older.Length)];
        if (random.Next(2) == 0)
        {
            file.Write(copy);
            file.SetLength(copy.Length);
            return "overwritten";
        }

        File.WriteAllBytes(folder + ".copy", copy);
        File.Move(folder + ".copy", path, overwrite: true);
        return "replaced";
    }
}

internal sealed record Corruption(string Kind, Damage Damage, string Path, string Detail, byte[] Original)
{
    public override string ToString() => $"{Kind}, {Damage}, {Detail}";
}

internal enum Damage
{
    Bit,
    Page,
    Truncation,
    Deletion,
    OlderCopy,
}
