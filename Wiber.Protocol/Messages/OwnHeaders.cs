namespace Wiber.Protocol.Messages;

/// <summary>
/// Defines the Kafka record headers that carry Wiber message fields, both in a Kafka cluster and when Kafka clients read from
/// Wiber nodes.
/// </summary>
internal static class OwnHeaders
{
    /// <summary>The ID that the sender assigned.</summary>
    public const string Id = "wiber-id";

    /// <summary>The sender.</summary>
    public const string Sender = "wiber-sender";

    /// <summary>The recipient.</summary>
    public const string Recipient = "wiber-recipient";

    /// <summary>The media type of the payload.</summary>
    public const string ContentType = "content-type";

    /// <summary>On a mirror's copy, the offset of the original.</summary>
    internal const string MirrorOffset = "wiber-mirror-offset";
}
