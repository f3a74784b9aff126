using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json;

namespace Wiber.Testing;

/// <summary>
/// Describes the files of a release's killed cluster: the folders <c>n1</c> to <c>n3</c>, and a backup. It lists the entries that
/// their state stores have not applied, and the data that the release acknowledged.
/// </summary>
/// <param name="ClusterVersion">The cluster version of the release.</param>
public sealed record KilledSample(int ClusterVersion)
{
    /// <summary>The name of the backup among the files and in <see cref="Tails"/>.</summary>
    public const string Backup = "sample.wiberbackup";

    /// <summary>The topic whose messages have ids, and which <see cref="Group"/> reads.</summary>
    public const string OrdersTopic = "orders";

    /// <summary>The topic whose retention trims the start of the log.</summary>
    public const string TrimmedTopic = "trimmed";

    public const string CompactedTopic = "prices";
    public const string DelayedTopic = "reminders";
    public const string Group = "readers";

    private const string DescriptionFile = "expected.json";

    /// <summary>Unlike a ZIP file, it stores only once what the nodes have in common.</summary>
    private const string ArchiveFile = "files.tar.br";

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web) { WriteIndented = true, NewLine = "\n" };

    /// <summary>The tail of each node and of the backup.</summary>
    public SortedDictionary<string, UnappliedTail> Tails { get; init; } = [];

    /// <summary>The messages of <see cref="OrdersTopic"/> by offset. Each has its payload as its id.</summary>
    public SortedDictionary<long, string> Orders { get; init; } = [];

    /// <summary>The offsets that remain in <see cref="TrimmedTopic"/>.</summary>
    public List<long> Retained { get; init; } = [];

    /// <summary>The latest value of each key in <see cref="CompactedTopic"/>.</summary>
    public SortedDictionary<string, string> Prices { get; init; } = [];

    /// <summary>The payloads of the delayed messages, some of which were delivered.</summary>
    public List<string> Delayed { get; init; } = [];

    /// <summary>The offset of <see cref="Group"/>.</summary>
    public long CommittedOffset { get; set; }

    /// <summary>
    /// The state of each job, by queue and id. Backoffs, delays and leases end while a sample is stored, so a job that has not ended
    /// is only <c>unfinished</c>.
    /// </summary>
    public SortedDictionary<string, SortedDictionary<string, string>> Jobs { get; init; } = [];

    /// <summary>The names of the paused schedules.</summary>
    public List<string> Schedules { get; init; } = [];

    public static KilledSample Load(string sampleFolder) =>
        JsonSerializer.Deserialize<KilledSample>(File.ReadAllText(Path.Combine(sampleFolder, DescriptionFile)), Json)!;

    public static void Extract(string sampleFolder, string target)
    {
        Directory.CreateDirectory(target);
        using var archive = new BrotliStream(File.OpenRead(Path.Combine(sampleFolder, ArchiveFile)), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(archive, target, overwriteFiles: false);
    }

    /// <summary>Stores this description, and the files in <paramref name="source"/>.</summary>
    public void Save(string source, string sampleFolder)
    {
        Directory.CreateDirectory(sampleFolder);
        File.WriteAllText(Path.Combine(sampleFolder, DescriptionFile), JsonSerializer.Serialize(this, Json) + "\n");
        using var archive = new BrotliStream(
            File.Create(Path.Combine(sampleFolder, ArchiveFile)), new BrotliCompressionOptions { Quality = 9 });
        TarFile.CreateFromDirectory(source, archive, includeBaseDirectory: false);
    }
}

/// <summary>The log entries after the applied index of a state store.</summary>
/// <param name="AppliedIndex">The last entry that the state store has applied.</param>
/// <param name="LastIndex">The last entry of the log.</param>
/// <param name="Entries">The number of entries of each kind. Commands have the names of the node's command types.</param>
public sealed record UnappliedTail(long AppliedIndex, long LastIndex, SortedDictionary<string, int> Entries);
