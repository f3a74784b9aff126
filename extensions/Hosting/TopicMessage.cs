using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Wiber.Client.Hosting;

/// <summary>Represents a value to publish to an <see cref="ITopic{T}"/>, with its key, headers and delivery time.</summary>
/// <typeparam name="T">The message type.</typeparam>
public sealed record TopicMessage<T>
{
    /// <summary>Initializes a new instance with a value, which is serialized as JSON.</summary>
    public TopicMessage(T value) => Value = value;

    /// <summary>Gets the value. For a tombstone, it is the default value of the type.</summary>
    public T? Value { get; }

    /// <summary>Gets a value indicating whether the message was created by <see cref="Tombstone"/>.</summary>
    public bool IsTombstone { get; private init; }

    /// <inheritdoc cref="OutgoingMessage.Key"/>
    public string? Key { get; init; }

    /// <inheritdoc cref="OutgoingMessage.Id"/>
    public string? Id { get; init; }

    /// <inheritdoc cref="OutgoingMessage.KeepFirst"/>
    public bool KeepFirst { get; init; }

    /// <inheritdoc cref="OutgoingMessage.Headers"/>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <inheritdoc cref="OutgoingMessage.Delay"/>
    public TimeSpan? Delay { get; init; }

    /// <inheritdoc cref="OutgoingMessage.DeliverAt"/>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <inheritdoc cref="OutgoingMessage.ExpectedOffset"/>
    [DisallowNull]
    public long? ExpectedOffset { get; init; }

    /// <summary>Whether the arguments of <see cref="ITopic{T}.PublishAsync"/> can express the whole message.</summary>
    internal bool IsPlain =>
        this is { IsTombstone: false, KeepFirst: false, Headers: null or { Count: 0 }, Delay: null, DeliverAt: null, ExpectedOffset: null };

    /// <summary>Creates a message with a null payload, which deletes its key from a compacted topic.</summary>
    public static TopicMessage<T> Tombstone(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return new TopicMessage<T>(default(T)!) { Key = key, IsTombstone = true };
    }

    internal OutgoingMessage Serialize(JsonTypeInfo<T> json) => new()
    {
        Payload = IsTombstone ? [] : JsonSerializer.SerializeToUtf8Bytes(Value!, json),
        ContentType = IsTombstone ? null : "application/json",
        IsPayloadNull = IsTombstone,
        Key = Key,
        Id = Id,
        KeepFirst = KeepFirst,
        Headers = Headers,
        Delay = Delay,
        DeliverAt = DeliverAt,
        ExpectedOffset = ExpectedOffset!,
    };
}
