using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using Wiber.Client.Api;

namespace Wiber.Client.Hosting;

/// <summary>The types of a service's messages: how each is written, and where it goes. Complete once the service starts.</summary>
internal sealed class TopicTypes
{
    private readonly List<Func<Type, JsonTypeInfo?>> _sources = [];
    private readonly Dictionary<Type, string> _topics = [];
    private readonly List<(Type Type, string Topic, string? DeadLetterTopic)> _consumers = [];

    public void Add(Func<Type, JsonTypeInfo?> source) => _sources.Add(source);

    /// <summary>Says which topic messages of a type are published to.</summary>
    /// <exception cref="InvalidOperationException">It was said to be another one.</exception>
    public void SetTopic(Type type, string topic)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        if (!_topics.TryAdd(type, topic) && _topics[type] != topic)
        {
            throw new InvalidOperationException(
                $"cannot map {type.Name} to topic \"{topic}\": it is already mapped to \"{_topics[type]}\"; use a separate "
                    + "message type for each topic");
        }
    }

    /// <summary>Registers a consumer, whose topic is the default for publishing its type.</summary>
    public void AddConsumer(Type type, string topic, string? deadLetterTopic) => _consumers.Add((type, topic, deadLetterTopic));

    /// <summary>Returns the topic to publish a type to. An ambiguity is only logged, because released programs run with it.</summary>
    /// <exception cref="InvalidOperationException">The type has neither a topic nor a consumer.</exception>
    public string TopicOf(Type type, ILogger? logger)
    {
        if (_topics.TryGetValue(type, out string? topic))
        {
            return topic;
        }

        string[] consumed = [.. _consumers.Where(each => each.Type == type).Select(each => each.Topic).Distinct()];
        topic = consumed.OrderBy(IsDeadLetterTopic).FirstOrDefault() ?? throw new InvalidOperationException(
            $"no topic is registered for {type.Name}: call AddTopic<{type.Name}>(\"...\") after AddWiber");
        if (consumed.Length > 1 || IsDeadLetterTopic(topic))
        {
            logger?.LogWarning(
                "ITopic<{Type}> publishes to {Topic}, which was inferred from the consumers of {Topics}. Call AddTopic to choose the topic",
                type.Name,
                topic,
                string.Join(", ", consumed));
        }

        return topic;
    }

    /// <exception cref="InvalidOperationException">No context has the type.</exception>
    public JsonTypeInfo<T> JsonOf<T>()
    {
        foreach (Func<Type, JsonTypeInfo?> source in _sources)
        {
            if (source(typeof(T)) is JsonTypeInfo<T> found)
            {
                return found;
            }
        }

        throw new InvalidOperationException(
            $"no JSON metadata is registered for {typeof(T).Name}: call UseJson after AddWiber, with a JsonSerializerContext "
                + $"that has [JsonSerializable(typeof({typeof(T).Name}))]");
    }

    private bool IsDeadLetterTopic(string topic) =>
        topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal) || _consumers.Exists(each => each.DeadLetterTopic == topic);
}
