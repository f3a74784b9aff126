using System.Text.Json.Serialization;
using Wiber.Client.Faults;

namespace Wiber.Protocol.Faults;

/// <summary>
/// The injected faults of a cluster, and what happened to the messages of their topics. Nodes keep it in memory and send it to each
/// other, so any two copies can be merged. Times are Unix microseconds by the hosts' clocks.
/// </summary>
/// <param name="ClearedUs">When the faults were last cleared. Older rules and events are void.</param>
/// <param name="Since">The first message timestamp after that, or null if they were never cleared.</param>
/// <param name="Rules">The faults, in the order in which they were added.</param>
/// <param name="Events">The events, or none if the request did not ask for them.</param>
internal sealed record FaultRecord(long ClearedUs, DateTimeOffset? Since, FaultRule[] Rules, FaultEvent[] Events)
{
    public const string Path = "/v1/faults";

    public static FaultRecord Empty { get; } = new(0, null, [], []);

    public static long ToUs(DateTimeOffset time) => (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public FaultRecord Merge(FaultRecord other)
    {
        FaultRecord newer = other.ClearedUs > ClearedUs ? other : this;
        IEnumerable<FaultRule> rules = Rules.Concat(other.Rules)
            .Where(rule => rule.Id > newer.ClearedUs)
            .GroupBy(rule => rule.Id, (_, copies) => copies.Aggregate((first, second) => first.Merge(second)));
        return newer with
        {
            Rules = [.. rules.OrderBy(rule => rule.Id)],
            Events = [.. Events.Union(other.Events).Where(each => each.TimeUs > newer.ClearedUs)],
        };
    }
}

/// <summary>One fault and its progress.</summary>
/// <param name="Id">The time at which it was added, made unique.</param>
/// <param name="Fault">The fault, with its defaults filled in.</param>
/// <param name="Position">
/// The count at which it fires. Messages and commits are counted in the replicated state, so that a new leader continues the count.
/// </param>
internal sealed record FaultRule(long Id, Fault Fault, long Position)
{
    public const long LifetimeUs = 10 * TimeSpan.MicrosecondsPerMinute;

    /// <summary>Frees the clients of a test that has died.</summary>
    public const long HoldUsMax = 2 * TimeSpan.MicrosecondsPerMinute;

    /// <summary>Where it fired, or null.</summary>
    public FaultHit? Hit { get; init; }

    /// <summary>When a client ended its hold, and its effect if that has no duration.</summary>
    public long? ReleasedUs { get; init; }

    /// <summary>Why the fault had no effect or its code failed, or null.</summary>
    public string? Error { get; init; }

    /// <summary>When the effect of a lasting fault ends, or null if it has not fired.</summary>
    internal long? EndUs
    {
        get
        {
            long? endUs = Fault.DurationMs is { } durationMs ? Hit?.TimeUs + (durationMs * 1_000) : ReleasedUs;
            return Hit is null ? null : Math.Min(endUs ?? long.MaxValue, Id + LifetimeUs);
        }
    }

    public bool IsExpired(long nowUs) => nowUs >= Id + LifetimeUs;

    public bool IsWaiting(long nowUs) => Hit is null && !IsExpired(nowUs);

    public bool IsHeld(long nowUs) => Fault.Hold && ReleasedUs is null && nowUs < Hit?.TimeUs + HoldUsMax && !IsExpired(nowUs);

    /// <summary>Whether a client library's retries of the message lose their acknowledgements too.</summary>
    public bool IsWithholding(long nowUs) =>
        Fault.Kind == FaultKind.LoseAck && nowUs < Hit?.TimeUs + (Fault.DurationMs * 1_000 ?? LifetimeUs) && !IsExpired(nowUs);

    public bool IsInEffect(long nowUs) => Fault.IsLasting && nowUs < EndUs;

    /// <summary>Progress is never undone, so the order of merges does not matter.</summary>
    public FaultRule Merge(FaultRule other) => this with
    {
        Hit = Hit is null || other.Hit?.TimeUs < Hit.TimeUs ? other.Hit : Hit,
        ReleasedUs = ReleasedUs ?? other.ReleasedUs,
        Error = Error ?? other.Error,
    };
}

/// <summary>The moment at which a fault fired.</summary>
/// <param name="TimeUs">The time.</param>
/// <param name="Leader">The leader at that time, or null.</param>
/// <param name="Partition">The partition of the message, or null for a fault without a point.</param>
/// <param name="Offset">The offset of the message.</param>
internal sealed record FaultHit(long TimeUs, string? Leader, int? Partition, long? Offset);

/// <summary>What a node did with messages at consecutive offsets.</summary>
internal sealed record FaultEvent(FaultEventKind Kind, string Topic, int Partition, long Offset, long Count)
{
    public long TimeUs { get; init; }

    public string? Node { get; init; }

    public string? Group { get; init; }

    public bool Covers(int partition, long offset) => partition == Partition && offset >= Offset && offset < Offset + Count;
}

internal enum FaultEventKind
{
    Acknowledged,

    /// <summary>Acknowledged with <c>acks=leader</c>, before the messages had positions.</summary>
    Accepted,

    /// <summary>Stored without an acknowledgement.</summary>
    Withheld,

    /// <summary>Stored in a transaction, which may still be aborted.</summary>
    Staged,

    /// <summary>Published again, and acknowledged as a duplicate.</summary>
    Duplicate,

    Delivered,
    Committed,

    /// <summary>The commit came after the member's session had ended.</summary>
    Rejected,
}

/// <summary>The body of <c>POST /v1/faults/{id}/release</c>.</summary>
internal sealed record FaultRelease(string? Error = null);

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true)]
[JsonSerializable(typeof(FaultRecord))]
[JsonSerializable(typeof(FaultRelease))]
internal sealed partial class FaultRecordJson : JsonSerializerContext;
