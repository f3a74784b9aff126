using System.Globalization;

namespace Wiber.Admin.Mirroring;

/// <summary>How a topic replicates messages and which timestamps it accepts, in Kafka's terms.</summary>
/// <param name="Replicas">The lowest replica count among its partitions.</param>
/// <param name="MinInSync">The number of replicas that have an acknowledged message, or null if the cluster hides its configs.</param>
/// <param name="AllowsUncleanElection">Whether a replica that lacks acknowledged messages can become the leader.</param>
/// <param name="TimestampAfterMs">How far a timestamp may be in the future.</param>
/// <param name="TimestampBeforeMs">How far a timestamp may be in the past.</param>
internal sealed record TopicGuarantees(
    int Replicas,
    int? MinInSync,
    bool AllowsUncleanElection = false,
    long TimestampAfterMs = long.MaxValue,
    long TimestampBeforeMs = long.MaxValue)
{
    public const string MinInSyncConfig = "min.insync.replicas";
    public const string AfterConfig = "message.timestamp.after.max.ms";
    public const string BeforeConfig = "message.timestamp.before.max.ms";

    private const string UncleanConfig = "unclean.leader.election.enable";

    /// <summary>Whether an acknowledged message is known to be on a majority of several replicas.</summary>
    public bool IsQuorum => Replicas > 1 && MinInSync >= Majority(Replicas) && !AllowsUncleanElection;

    public static int Majority(int replicas) => (replicas / 2) + 1;

    public static TopicGuarantees Of(int replicas, IReadOnlyDictionary<string, string> configs)
    {
        // Before Kafka 3.6, one config limits both directions.
        long difference = Number("message.timestamp.difference.max.ms") ?? long.MaxValue;
        return new TopicGuarantees(
            replicas,
            (int?)Number(MinInSyncConfig),
            configs.GetValueOrDefault(UncleanConfig) == "true",
            Number(AfterConfig) ?? difference,
            Number(BeforeConfig) ?? difference);

        long? Number(string name) =>
            long.TryParse(configs.GetValueOrDefault(name), CultureInfo.InvariantCulture, out long number) ? number : null;
    }

    /// <summary>Returns the configs of a copy on Kafka. Copies keep their timestamps, so the past is unlimited.</summary>
    public Dictionary<string, string> ToConfigs() => new()
    {
        [MinInSyncConfig] = (MinInSync ?? Majority(Replicas)).ToString(CultureInfo.InvariantCulture),
        [AfterConfig] = TimestampAfterMs.ToString(CultureInfo.InvariantCulture),
        [BeforeConfig] = long.MaxValue.ToString(CultureInfo.InvariantCulture),
        ["message.timestamp.type"] = "CreateTime",
    };

    /// <summary>Describes each guarantee of this topic that its copy lacks.</summary>
    public IEnumerable<string> FindWeaker(TopicGuarantees target)
    {
        if (target.MinInSync is not { } targetInSync)
        {
            yield return "the target does not reveal its settings to a user without the right DescribeConfigs";
            yield break;
        }

        (string Name, long Ours, long Theirs)[] minimums =
        [
            ("the replica count", Replicas, target.Replicas),
            (MinInSyncConfig, Math.Min(Replicas, MinInSync ?? Majority(Replicas)), targetInSync),
            (AfterConfig, TimestampAfterMs, target.TimestampAfterMs),
            (BeforeConfig, TimestampBeforeMs, target.TimestampBeforeMs),
        ];
        foreach ((string name, long ours, long theirs) in minimums.Where(each => each.Theirs < each.Ours))
        {
            yield return $"{name} is {(ours == long.MaxValue ? "unlimited" : $"{ours}")} on the source but {theirs} on the target";
        }

        if (target.AllowsUncleanElection && !AllowsUncleanElection)
        {
            yield return $"{UncleanConfig} is false on the source but true on the target";
        }
    }
}
