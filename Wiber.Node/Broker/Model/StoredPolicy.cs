using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// The replicated policy of a declared queue. Its retention is that of its topic.
/// <code>
/// text topic, i32 attempts, i32 first backoff ms, i32 longest backoff ms, i64 time limit ms, u8 flags,
/// with a rate limit: i32 starts, i64 period ms; with a deadline: i64 ms
/// </code>
/// </summary>
/// <param name="Topic">The topic that the queue reads even without members.</param>
/// <param name="Attempts">The maximum number of attempts, or 0.</param>
/// <param name="Backoff">The backoff between them.</param>
/// <param name="TimeLimitMs">The time limit that workers enforce, or 0.</param>
/// <param name="KeepsOutput">Whether workers store records.</param>
internal sealed record StoredPolicy(string Topic, int Attempts, RetryBackoff Backoff, long TimeLimitMs, bool KeepsOutput)
{
    public const long TimeLimitMsMax = 7 * TimeSpan.MillisecondsPerDay;
    public const long StartWithinMsMin = TimeSpan.MillisecondsPerSecond;
    public const long StartWithinMsMax = 366 * TimeSpan.MillisecondsPerDay;

    /// <summary>The default is no limit.</summary>
    public JobRate Rate { get; init; }

    /// <summary>The deadline to start, or 0.</summary>
    public long StartWithinMs { get; init; }

    public bool IsValid =>
        TopicName.TryValidate(Topic, out _) && Attempts is >= 0 and <= AttemptCount.Max && Backoff.IsValid
        && TimeLimitMs is >= 0 and <= TimeLimitMsMax && (Rate.IsLimit || Rate == default)
        && StartWithinMs is 0 or (>= StartWithinMsMin and <= StartWithinMsMax);

    private PolicyFlags Flags => (KeepsOutput ? PolicyFlags.KeepsOutput : 0) | (Rate.IsLimit ? PolicyFlags.HasRate : 0)
        | (StartWithinMs > 0 ? PolicyFlags.HasDeadline : 0);

    /// <summary>The ten attempts span about four hours, which outlasts most outages of a night.</summary>
    public static StoredPolicy CreateDefault(string topic) =>
        new(topic, Attempts: 10, new RetryBackoff(FirstMs: 30_000, LongestMs: 7_200_000), TimeSpan.MillisecondsPerHour, KeepsOutput: true);

    /// <exception cref="FormatException">The flags are unknown, or do not match the values.</exception>
    public static StoredPolicy Read(ref FieldReader reader)
    {
        var policy = new StoredPolicy(
            reader.ReadText(), reader.ReadInt32(), new(reader.ReadInt32(), reader.ReadInt32()), reader.ReadInt64(), KeepsOutput: false);
        var flags = (PolicyFlags)reader.ReadByte();
        policy = policy with
        {
            KeepsOutput = flags.HasFlag(PolicyFlags.KeepsOutput),
            Rate = flags.HasFlag(PolicyFlags.HasRate) ? new JobRate(reader.ReadInt32(), reader.ReadInt64()) : default,
            StartWithinMs = flags.HasFlag(PolicyFlags.HasDeadline) ? reader.ReadInt64() : 0,
        };
        return policy.Flags == flags ? policy : throw new FormatException("the flags of a queue's policy are invalid");
    }

    /// <summary>Reads the result of <see cref="Encode"/>; null for no bytes.</summary>
    public static StoredPolicy? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        StoredPolicy? policy = bytes.IsEmpty ? null : Read(ref reader);
        Invariant.Require(reader.IsWhole);
        return policy;
    }

    public byte[] Encode() => FieldWriter.Encode(Write);

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Topic);
        writer.Write(Attempts);
        writer.Write(Backoff.FirstMs);
        writer.Write(Backoff.LongestMs);
        writer.Write(TimeLimitMs);
        writer.Write((byte)Flags);
        if (Rate.IsLimit)
        {
            writer.Write(Rate.Count);
            writer.Write(Rate.PeriodMs);
        }

        if (StartWithinMs > 0)
        {
            writer.Write(StartWithinMs);
        }
    }

    /// <summary>A policy without the optional values has the encoding of earlier releases.</summary>
    [Flags]
    private enum PolicyFlags : byte
    {
        KeepsOutput = 1,
        HasRate = 2,
        HasDeadline = 4,
    }
}
