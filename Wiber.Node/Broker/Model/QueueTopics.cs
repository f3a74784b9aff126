namespace Wiber.Node.Broker.Model;

/// <summary>The topics that belong to a queue.</summary>
/// <param name="Jobs">The topic that the queue reads.</param>
internal readonly record struct QueueTopics(string Jobs)
{
    public string Dead => Jobs + DeadLetter.TopicSuffix;

    /// <summary>Receives the dead letters that the dead-letter topic rejects. It is created when it is first needed.</summary>
    public string Fallback => Jobs + ".fallback" + DeadLetter.TopicSuffix;

    public string Records => Jobs + JobOutput.TopicSuffix;

    public bool Contains(string topic) =>
        topic.StartsWith(Jobs, StringComparison.Ordinal) && (topic == Jobs || topic == Dead || topic == Fallback || topic == Records);

    /// <summary>Why a declared queue cannot work with these settings of one of its topics, and the remedy; or null.</summary>
    public string? FindProblem(string topic, TopicConfig config) =>
        topic == Records
            ? config.Compaction is null ? "job records require a compacted topic; keep compaction enabled"
            : config.MessageBytesMax < JobOutput.BytesMax
                ? $"jobs with long output could never finish; set messageBytesMax to at least {JobOutput.BytesMax}"
            : null
        : config.Compaction is not null
            ? $"in a compacted topic, {(topic == Jobs ? "unfinished jobs" : "dead letters")} with the same key would replace each other; "
                + "keep compaction disabled"
        : topic == Jobs && config is { HasRetention: true, DeletesFinished: false }
            ? "this retention would delete its unfinished jobs; change the queue's retention with wiber queue set or Set-WiberQueue"
        : null;
}
