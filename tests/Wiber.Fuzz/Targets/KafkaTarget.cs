using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Model;

namespace Wiber.Fuzz.Targets;

/// <summary>What Kafka clients send: what is accepted says the same when it is written anew.</summary>
internal sealed class KafkaTarget(string name, Func<byte[], byte[]?> rewrite, IEnumerable<byte[]> corpus) : FuzzTarget
{
    private static readonly Dictionary<short, KafkaMessageType> Requests = KafkaMessageType.All
        .Where(type => type.Name.EndsWith("Request", StringComparison.Ordinal))
        .ToDictionary(type => type.ApiKey);

    public static IEnumerable<FuzzTarget> All =>
    [
        new KafkaTarget("kafka-request", RewriteRequest, Requests.Values.Select(type => Sample(type, type.Versions[^1]))),
        new KafkaTarget("kafka-old-request", RewriteRequest, Requests.Values.Select(type => Sample(type, type.Versions[0]))),
        new KafkaTarget(
            "kafka-subscription",
            bytes => ConsumerProtocol.ReadTopics(bytes) is { } topics ? ConsumerProtocol.WriteTopics(topics) : null,
            [ConsumerProtocol.WriteTopics(["chat", "orders"])]),
        new KafkaTarget(
            "kafka-assignment",
            bytes => ConsumerProtocol.ReadPartitions(bytes) is { } partitions ? ConsumerProtocol.WritePartitions(partitions) : null,
            [ConsumerProtocol.WritePartitions([("chat", 0), ("chat", 2), ("orders", 1)])]),
    ];

    public override string Name => name;

    public override IReadOnlyList<byte[]> Corpus { get; } = [.. corpus];

    public override IReadOnlyList<byte[]> Words { get; } =
        [[0], [255, 255], [127, 255, 255, 255], [255, 255, 255, 255], [255, 255, 255, 255, 7], [128, 0]];

    public override Verdict Try(FuzzInput input)
    {
        if (rewrite(input.Bytes) is not { } written)
        {
            return Verdict.Refused;
        }

        RequireEqual(written, rewrite(written), "written anew");
        return Verdict.Accepted;
    }

    private static byte[]? RewriteRequest(byte[] bytes)
    {
        try
        {
            var reader = new KafkaReader(bytes);
            KafkaRequestHeader header = KafkaRequestHeader.Read(ref reader);
            return Requests.TryGetValue(header.ApiKey, out KafkaMessageType? type)
                ? Write(type, type.Read(ref reader, header.ApiVersion), header)
                : null;
        }
        catch (KafkaFormatException)
        {
            return null;
        }
    }

    private static byte[] Sample(KafkaMessageType type, short version) =>
        Write(type, type.Make(hasNulls: false), new KafkaRequestHeader(type.ApiKey, version, CorrelationId: 7, "client"));

    private static byte[] Write(KafkaMessageType type, object message, KafkaRequestHeader header)
    {
        var writer = new KafkaWriter();
        header.Write(writer);
        type.Write(message, writer, header.ApiVersion);
        return writer.Written.ToArray();
    }
}
