using System.Text.Json.Serialization.Metadata;

namespace Wiber.Client.Hosting;

/// <summary>The types of a service's messages: how each is written, and where it goes. Complete once the service starts.</summary>
internal sealed class TopicTypes
{
    private readonly List<Func<Type, JsonTypeInfo?>> _sources = [];
    private readonly Dictionary<Type, string> _topics = [];
    private readonly Dictionary<Type, string> _suggested = [];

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

    /// <summary>Says where a type is consumed from: it is published there too, unless that is said otherwise.</summary>
    public void SuggestTopic(Type type, string topic) => _suggested.TryAdd(type, topic);

    /// <exception cref="InvalidOperationException">None was said.</exception>
    public string TopicOf(Type type) => _topics.TryGetValue(type, out string? topic) || _suggested.TryGetValue(type, out topic)
        ? topic
        : throw new InvalidOperationException(
            $"no topic is registered for {type.Name}: call AddTopic<{type.Name}>(\"...\") after AddWiber");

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
}
