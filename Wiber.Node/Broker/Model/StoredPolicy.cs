using Wiber.Client.Messages;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// The replicated policy of a declared queue. Its retention is that of its topic.
/// <code>
/// text topic, i32 attempts, i32 first backoff ms, i32 longest backoff ms, i64 time limit ms, u8 keeps output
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

    public bool IsValid =>
        TopicName.TryValidate(Topic, out _) && Attempts is >= 0 and <= AttemptCount.Max && Backoff.IsValid && TimeLimitMs is >= 0 and <= TimeLimitMsMax;

    /// <summary>The ten attempts span about four hours, which outlasts most outages of a night.</summary>
    public static StoredPolicy CreateDefault(string topic) =>
        new(topic, Attempts: 10, new RetryBackoff(FirstMs: 30_000, LongestMs: 7_200_000), TimeSpan.MillisecondsPerHour, KeepsOutput: true);

    public static StoredPolicy Read(ref FieldReader reader) =>
        new(reader.ReadText(), reader.ReadInt32(), new RetryBackoff(reader.ReadInt32(), reader.ReadInt32()), reader.ReadInt64(), reader.ReadFlag());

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
        writer.Write((byte)(KeepsOutput ? 1 : 0));
    }
}
