using System.Security.Cryptography;
using System.Text;

namespace Wiber.Node.Broker.Model;

/// <summary>The identity and the settings that a KIP-848 consumer sends in its heartbeats. Absent strings are empty.</summary>
/// <param name="Id">The member id, which lasts as long as the consumer's process.</param>
/// <param name="InstanceId">The <c>group.instance.id</c> of a static member.</param>
internal sealed record KafkaProfile(string Id, string InstanceId)
{
    public const int PatternBytesMax = 4096;

    /// <summary>The topics of one member, named or matched.</summary>
    public const int TopicsMax = 10_000;

    /// <summary>Kafka's name for the assignor that <see cref="Groups.State.StickyAssignor"/> replaces.</summary>
    public const string UniformAssignor = "uniform";

    private const int NameHashBytes = 12;

    public string RackId { get; init; } = "";

    public string ClientId { get; init; } = "";

    public string ClientHost { get; init; } = "";

    public string Assignor { get; init; } = "";

    /// <summary>A regular expression for topics to consume in addition to <see cref="TopicNames"/>.</summary>
    public string Pattern { get; init; } = "";

    /// <summary>How long the consumer may take to release revoked partitions.</summary>
    public int RebalanceTimeoutMs { get; init; }

    public IReadOnlyList<string> TopicNames { get; init; } = [];

    /// <summary>
    /// The <see cref="GroupMember.Name"/>. A static member keeps it across restarts, and thereby its partitions.
    /// </summary>
    public string MemberName
    {
        get
        {
            string key = InstanceId.Length > 0 ? InstanceId : Id;
            return GroupName.IsPlain(key)
                ? key
                : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)), 0, NameHashBytes);
        }
    }

    public bool IsValid =>
        Id.Length > 0
        && Array.TrueForAll(Strings, text => FieldWriter.IsText(text, ClassicLimits.NameBytesMax))
        && FieldWriter.IsText(Pattern, PatternBytesMax)
        && AreValid(TopicNames);

    private string[] Strings => [Id, InstanceId, RackId, ClientId, ClientHost, Assignor];

    public static bool AreValid(IReadOnlyList<string> topics) =>
        topics.Count <= TopicsMax && topics.All(GroupName.IsPlain);

    public static KafkaProfile Read(ref FieldReader reader) => new(reader.ReadText(), reader.ReadText())
    {
        RackId = reader.ReadText(),
        ClientId = reader.ReadText(),
        ClientHost = reader.ReadText(),
        Assignor = reader.ReadText(),
        Pattern = reader.ReadText(),
        RebalanceTimeoutMs = reader.ReadInt32(),
        TopicNames = reader.ReadNames(TopicsMax),
    };

    public void Write(ref FieldWriter writer)
    {
        foreach (string text in Strings)
        {
            writer.Write(text);
        }

        writer.Write(Pattern);
        writer.Write(RebalanceTimeoutMs);
        writer.WriteNames(TopicNames);
    }

    /// <summary>Like equality, but compares the topic names instead of their lists' references.</summary>
    public bool Matches(KafkaProfile other) =>
        this with { TopicNames = other.TopicNames } == other && TopicNames.SequenceEqual(other.TopicNames);
}
