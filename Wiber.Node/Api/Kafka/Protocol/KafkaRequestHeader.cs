namespace Wiber.Node.Api.Kafka.Protocol;

/// <summary>What every request begins with, behind its size.</summary>
/// <param name="ApiKey">The kind of request.</param>
/// <param name="ApiVersion">The version of that kind.</param>
/// <param name="CorrelationId">The client's number of the request; the answer carries it again.</param>
/// <param name="ClientId">What the client calls itself.</param>
internal readonly record struct KafkaRequestHeader(short ApiKey, short ApiVersion, int CorrelationId, string? ClientId)
{
    /// <summary>Reads the header and leaves the reader at the body. Whether kind and version are served is not checked.</summary>
    /// <exception cref="KafkaFormatException">It is damaged.</exception>
    public static KafkaRequestHeader Read(ref KafkaReader reader)
    {
        // The client's name has the old form of strings in all versions, so that every node can read it.
        var header = new KafkaRequestHeader(
            reader.ReadInt16(), reader.ReadInt16(), reader.ReadInt32(), reader.ReadNullableString(isFlexible: false));
        if (KafkaApis.IsFlexible(header.ApiKey, header.ApiVersion))
        {
            reader.SkipTags();
        }

        return header;
    }

    public void Write(KafkaWriter writer)
    {
        writer.WriteInt16(ApiKey);
        writer.WriteInt16(ApiVersion);
        writer.WriteInt32(CorrelationId);
        writer.WriteString(ClientId, isFlexible: false);
        if (KafkaApis.IsFlexible(ApiKey, ApiVersion))
        {
            writer.WriteNoTags();
        }
    }
}

/// <summary>A request or an answer of the protocol; every generated one is.</summary>
internal interface IKafkaMessage<TSelf>
    where TSelf : IKafkaMessage<TSelf>
{
    /// <summary>The number of its API in the protocol.</summary>
    public static abstract short ApiKey { get; }

    /// <exception cref="KafkaFormatException">It is damaged, or of a version that is not known.</exception>
    public static abstract TSelf Read(ref KafkaReader reader, short version);

    public void Write(KafkaWriter writer, short version);
}
