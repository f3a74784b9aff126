using System.Globalization;

namespace Wiber.Testing.Endurance;

/// <summary>What an <see cref="Observation"/> reports.</summary>
public enum Observed
{
    /// <summary>A producer's message was acknowledged. The text is <c>KEY=DIGEST</c>, without a digest for a tombstone.</summary>
    Acked,

    /// <summary>A delayed message must not be read before the observation's time. The text is its delay in milliseconds.</summary>
    Due,

    /// <summary>A reader received a message. The text is as for <see cref="Acked"/>, or a ledger entry.</summary>
    Read,

    /// <summary>A worker of a group or queue finished a job.</summary>
    Done,

    /// <summary>The outcome of a transaction so far, as text. The last one counts.</summary>
    Transaction,

    /// <summary>The number is the transactional worker's final committed offset.</summary>
    Committed,

    /// <summary>The client must show progress on the topic. The text is its role, such as <see cref="Roles.Reader"/>.</summary>
    Expected,

    /// <summary>The client read the whole topic once, and must have everything that was acknowledged before this time.</summary>
    Scanned,

    /// <summary>The topic is compacted.</summary>
    Compacted,

    /// <summary>The client, or every client, may pause from this time until the time in the number.</summary>
    Outage,

    /// <summary>The event that the text names began.</summary>
    Event,

    /// <summary>The node in the client field had the <see cref="Symptom"/> in the text, until the time in the number.</summary>
    Fault,

    /// <summary>
    /// An event affected the node in the client field, until it had recovered at the time in the number. The text lists the checks of
    /// doctor that may warn.
    /// </summary>
    Disturbed,

    /// <summary>The node in the client field had more free space than its reserve, and the trial began to fill its disk.</summary>
    HadSpace,

    /// <summary>One run of doctor; see <see cref="Endurance.Diagnosis"/>.</summary>
    Diagnosis,

    /// <summary>The schedule, which runs every second, was active at the Unix time in the number.</summary>
    Scheduled,

    /// <summary>A reader received the schedule's message for the Unix time in the number.</summary>
    Occurrence,

    /// <summary>The team in the client field may store the bytes in the number, and keeps trying to store more.</summary>
    StorageQuota,

    /// <summary>The team in the client field may publish the bytes in the number per second, and keeps trying to publish more.</summary>
    RateQuota,

    /// <summary>A team with a quota published the bytes in the number.</summary>
    Admitted,

    /// <summary>A publish failed with <c>quota_exceeded</c>.</summary>
    Rejected,

    /// <summary>An event failed, or a process exited by itself.</summary>
    Problem,

    /// <summary>The number is a process's resident memory in bytes.</summary>
    Memory,

    /// <summary>The number is a node's proportional set size in bytes.</summary>
    ProportionalMemory,

    /// <summary>The number is a process's resident memory in bytes, without its mapped files.</summary>
    AnonymousMemory,

    /// <summary>The number is a process's count of open files and sockets.</summary>
    Files,

    /// <summary>The number is a host's used disk space in bytes.</summary>
    Disk,
}

/// <summary>The roles in an <see cref="Observed.Expected"/> observation.</summary>
public static class Roles
{
    public const string Producer = "producer";
    public const string Reader = "reader";
    public const string Workers = "workers";

    /// <summary>A reader of the topic that transactions write.</summary>
    public const string LedgerReader = "ledger-reader";
}

/// <summary>One line of a records file. Each topic has one producer, which numbers its messages in order.</summary>
/// <param name="Ms">The time on the machine's monotonic clock, which all processes share.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Client">A producer, reader, group, process or host.</param>
/// <param name="Topic">The topic, or <see cref="Any"/>.</param>
/// <param name="Number">The message's number, unless <paramref name="Kind"/> specifies otherwise.</param>
/// <param name="Partition">The partition, or -1 if it is unknown.</param>
/// <param name="Offset">The offset, or -1 if it is unknown.</param>
/// <param name="Text">The rest of the line.</param>
public readonly record struct Observation(
    long Ms, Observed Kind, string Client, string Topic = Observation.Any, long Number = 0, int Partition = -1, long Offset = -1,
    string Text = "")
{
    public const string Any = "*";
    public const string Extension = ".records";

    /// <summary>The text of an <see cref="Observed.Outage"/> in which the whole machine stalled.</summary>
    public const string Stall = "stall";

    /// <summary>The key in the text of a message.</summary>
    public string Key => Text[..Text.IndexOf('=', StringComparison.Ordinal)];

    /// <summary>Reads the records files of one client or of all, each in the order of writing.</summary>
    public static List<Observation> Load(string folder, string client = "") =>
    [
        // The part after the last line end is empty, or is still being written.
        .. Directory.GetFiles(folder, $"{client}*{Extension}")
            .SelectMany(file => File.ReadAllText(file).Split('\n').SkipLast(1)).Select(Parse),
    ];

    public static Observation Parse(string line)
    {
        string[] fields = line.Split(' ', 8);
        long Field(int index) => long.Parse(fields[index], CultureInfo.InvariantCulture);
        return new Observation(
            Field(0), Enum.Parse<Observed>(fields[1]), string.Intern(fields[2]), string.Intern(fields[3]), Field(4),
            (int)Field(5), Field(6), fields[7]);
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Ms} {Kind} {Client} {Topic} {Number} {Partition} {Offset} {Text.ReplaceLineEndings(" | ")}");
}
