namespace Wiber.Testing.Requests;

/// <summary>
/// The state that a sequence of requests shares: a topic, a group, and the ids that the cluster has returned for them. Requests use
/// these values, so that they pass the first checks and reach the state machine.
/// </summary>
internal sealed class Episode(int number)
{
    /// <summary>Few, so that concurrent episodes change and delete each other's topics.</summary>
    public const int Topics = 12;

    /// <summary>Below the cluster's limit for groups.</summary>
    private const int Groups = 400;

    private readonly Dictionary<string, object> _returned = [];

    public string Topic => IsQueue ? Group : $"t{number % Topics}";

    public string Group { get; } = $"g{number % Groups}";

    /// <summary>Whether the group is a queue, which reads the topic of its own name.</summary>
    public bool IsQueue { get; } = number % 8 == 4;

    public string TransactionalId { get; } = $"x{number % Groups}";

    /// <summary>The name of a token. Neither this nor any odd value is the name of the run's own token.</summary>
    public string User { get; } = $"u{number % Groups}";

    /// <summary>The producer id and epoch that Kafka requests have obtained for <see cref="TransactionalId"/>.</summary>
    public (long Id, long Epoch) TransactionalProducer { get; set; }

    /// <summary>The sequence number of the idempotent producer's next record.</summary>
    public int NextSequence { get; set; }

    /// <summary>Keeps the value of a response field.</summary>
    public void Remember(string field, object value) => _returned[field] = value;

    /// <summary>The last value that a response had in this field.</summary>
    public T Recall<T>(string field, T fallback) => _returned.GetValueOrDefault(field) is T value ? value : fallback;
}
