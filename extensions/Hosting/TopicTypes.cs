using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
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

    /// <summary>Whether this service has itself written or read a job's type.</summary>
    public bool HasUsed(JobType job) => _used.Any(each => JobType.Of(each.Key).Name == job.Name);

    /// <summary>Whether this service has the exact type of a job. A native program finds only some types by their names.</summary>
    public bool Has(TypeOrigin origin) => _used.Any(each => JobType.Of(each.Key).Origin == origin) || origin.IsInThisProgram();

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

    private bool IsDeadLetterTopic(string topic) =>
        topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal) || _consumers.Exists(each => each.DeadLetterTopic == topic);
}

[JsonSerializable(typeof(string))]
internal sealed partial class TextJson : JsonSerializerContext;
