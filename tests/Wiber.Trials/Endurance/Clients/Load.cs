using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Api;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance.Clients;

/// <summary>A topic, and what its one producer sends every <see cref="Interval"/>. Payload N is "N FILLER".</summary>
/// <param name="Name">The topic's name without the team's prefix.</param>
/// <param name="Partitions">The topic's partitions.</param>
/// <param name="Batch">The messages per request.</param>
/// <param name="Keys">The number of different keys.</param>
internal sealed record Load(string Name, int Partitions, int Batch, int Keys)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);

    public static readonly Load Kept = new("kept", 2, 1, 7) { RetentionSeconds = 0 };
    public static readonly Load Expiring = new("expiring", 1, 30, 50) { RetentionSeconds = 60, FillerBytes = 200, HasIds = true };
    public static readonly Load Orders = new("orders", 4, 4, 23);
    public static readonly Load Delayed = new("delayed", 1, 1, 1);
    public static readonly Load Compacted = new("compacted", 2, 8, 101) { RetentionSeconds = 0, HasIds = true };
    public static readonly Load Jobs = new("jobs", 1, 4, 23);
    public static readonly Load Scripts = new("scripts", 1, 1, 1);
    public static readonly Load Clicks = new("clicks", 2, 1, 7);

    /// <summary>The loads of C# producers that release 0.2.0 supports.</summary>
    public static readonly Load[] Early = [Kept, Expiring, Orders, Delayed];

    /// <summary>The loads of C# producers that start after the upgrade.</summary>
    public static readonly Load[] Late = [Compacted, Jobs];

    public static readonly Load[] Mirrored = [Kept, Jobs];

    public string Topic => $"shop.{Name}";

    public string Producer => this == Clicks ? $"{ClientPause.KafkaPrefix}producer" : $"{Name}-producer";

    public string Reader => $"{Name}-reader";

    public string MirrorReader => $"{Name}-mirror-reader";

    /// <summary>The group or queue of the C# and PowerShell workers.</summary>
    public string Group => $"shop-{Name}";

    public int RetentionSeconds { get; private init; } = 120;

    private int FillerBytes { get; init; } = 16;

    /// <summary>Without ids, only the producer's sequence numbers prevent duplicates.</summary>
    private bool HasIds { get; init; }

    /// <summary>Returns the text of an observation: the key, and a digest of the payload unless it is null.</summary>
    public static string Describe(string? key, string? payload) =>
        $"{key}={(payload is null ? "" : Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(payload)), 0, 4))}";

    public static long NumberOf(string text) => long.Parse(text.Split(' ')[0], CultureInfo.InvariantCulture);

    /// <summary>Describes a received message. A tombstone has its number in its id.</summary>
    public static Observation Observe(Observed kind, string client, Message message)
    {
        string? payload = message.IsPayloadNull ? null : message.GetText();
        return new Observation(
            Recorder.Now, kind, client, message.Topic, NumberOf(payload ?? message.Id!), message.Partition, message.Offset,
            Describe(message.Key, payload));
    }

    /// <summary>
    /// Every other job has no key, so that a dead worker's keys do not block the queue. Some compacted keys are written once, and
    /// some stay deleted, so that no later value hides a lost or resurrected one.
    /// </summary>
    public string? KeyOf(long number) => (number % 100) switch
    {
        _ when this == Jobs && number % 2 == 0 => null,
        1 when this == Compacted => $"once{number / 100}",
        2 or 90 when this == Compacted => $"deleted{number / 100}",
        _ => $"k{number % Keys}",
    };

    public string? PayloadOf(long number) =>
        this == Compacted && number % 10 == 0 ? null : $"{number} {RandomNumberGenerator.GetHexString(FillerBytes)}";

    public OutgoingMessage CreateMessage(long number, string? payload) => OutgoingMessage.Text(payload ?? "") with
    {
        Key = KeyOf(number),
        IsPayloadNull = payload is null,
        Id = HasIds ? $"{number} {Guid.NewGuid()}" : null,
        Delay = this == Delayed ? Delay : null,
    };
}
