using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Wiber.Client.Hosting;

/// <summary>The types of a service's messages: how each is written, and where it goes. Complete once the service starts.</summary>
internal sealed class TopicTypes
{
    private readonly List<Func<Type, JsonTypeInfo?>> _sources = [];
    private readonly Dictionary<Type, string> _topics = [];
    private readonly List<(Type Type, string Topic, string? DeadLetterTopic)> _consumers = [];
    private readonly ConcurrentDictionary<Type, bool> _used = new();
    private JsonSerializerOptions? _defaults;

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

    /// <summary>Returns the topic to publish a type to.</summary>
    /// <exception cref="InvalidOperationException">The type has no topic, or several.</exception>
    public string TopicOf(Type type)
    {
        RequireUnambiguousTopic(type);
        return ListTopics(type).FirstOrDefault() ?? throw new InvalidOperationException(
            $"no topic is registered for {type.Name}: call AddTopic<{type.Name}>(\"...\") after AddWiber");
    }

    /// <summary>A consumer calls this at startup, because an <see cref="ITopic{T}"/> may be resolved only by a later request.</summary>
    /// <exception cref="InvalidOperationException">The type has several topics.</exception>
    public void RequireUnambiguousTopic(Type type)
    {
        if (ListTopics(type) is { Length: > 1 } topics)
        {
            throw new InvalidOperationException(
                $"{type.Name} is consumed from several topics ({string.Join(", ", topics)}): call AddTopic<{type.Name}>(\"...\") "
                + $"after AddWiber, with the one that ITopic<{type.Name}> publishes to");
        }
    }

    /// <summary>Whether this service has itself written or read a job's type.</summary>
    public bool HasUsed(JobType job) => _used.Any(each => JobType.Of(each.Key).Includes(job));

    /// <exception cref="InvalidOperationException">No context has the type.</exception>
    public JsonTypeInfo<T> JsonOf<T>()
    {
        _used.GetOrAdd(typeof(T), true);
        foreach (Func<Type, JsonTypeInfo?> source in _sources)
        {
            if (source(typeof(T)) is JsonTypeInfo<T> found)
            {
                return found;
            }
        }

        return FindDefault(typeof(T)) as JsonTypeInfo<T> ?? throw new InvalidOperationException(
            $"no JSON metadata is registered for {typeof(T).Name}: call UseJson after AddWiber, with a JsonSerializerContext "
                + $"that has [JsonSerializable(typeof({typeof(T).Name}))]");
    }

    /// <summary>An application without a context gets the JSON of ASP.NET Core, unless it is trimmed.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Trimming disables reflection-based serialization.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Native AOT disables reflection-based serialization.")]
    private JsonTypeInfo? FindDefault(Type type)
    {
        if (type == typeof(string) || _sources.Count > 0 || !JsonSerializer.IsReflectionEnabledByDefault)
        {
            return TextJson.Default.GetTypeInfo(type);
        }

        // PowerShell sends an enum by its name.
        _defaults ??= new(JsonSerializerDefaults.Web)
        {
            IncludeFields = true,
            Converters = { new JsonStringEnumConverter() },
            TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
        };
        return _defaults.GetTypeInfo(type);
    }

    private string[] ListTopics(Type type) => _topics.TryGetValue(type, out string? topic)
        ? [topic]
        : [.. _consumers.Where(each => each.Type == type && !IsDeadLetterTopic(each.Topic)).Select(each => each.Topic).Distinct()];

    private bool IsDeadLetterTopic(string topic) =>
        topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal) || _consumers.Exists(each => each.DeadLetterTopic == topic);
}

[JsonSerializable(typeof(string))]
internal sealed partial class TextJson : JsonSerializerContext;
