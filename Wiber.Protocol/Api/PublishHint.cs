namespace Wiber.Protocol.Api;

/// <summary>What a client library reports about a publish, so that an injected fault can act at an exact message.</summary>
internal static class PublishHint
{
    public const string Header = "Wiber-Publish";

    /// <summary>The library has batched the messages, and sends them in smaller requests after <see cref="WiberErrorCodes.SplitBatch"/>.</summary>
    public const string Splittable = "splittable";

    /// <summary>The library repeats a request by itself, after an attempt with an unknown outcome.</summary>
    public const string Retry = "retry";
}

/// <summary>The messages of a request that is <see cref="PublishHint.Splittable"/>.</summary>
internal sealed class SplittableMessages(int capacity) : List<OutgoingMessage>(capacity);
