namespace Wiber.Benchmarks.Systems;

/// <summary>The names of what is measured, as on the command line and in tables.</summary>
internal static class SystemNames
{
    public const string Wiber = "wiber";
    public const string WiberTls = "wiber-tls";
    public const string WiberTrimmed = "wiber-trimmed";
    public const string WiberDistant = "wiber-2ms";
    public const string WiberHttp = "wiber-http";
    public const string WiberKafka = "wiber-kafka";
    public const string WiberArchive = "wiber-archive";
    public const string WiberBaseline = "wiber-baseline";
    public const string KafkaMock = "kafka-mock";
    public const string Kafka = "kafka";
    public const string Nats = "nats";
    public const string NatsDistant = "nats-2ms";
    public const string NatsSync = "nats-sync";
    public const string RabbitMq = "rabbitmq";
    public const string Etcd = "etcd";

    /// <summary>No system: the least that three synced copies cost.</summary>
    public const string Floor = "floor";

    /// <summary>Returns the row name of a workload's variant.</summary>
    public static string Variant(string variant) => $"{Wiber}, {variant}";

    /// <summary>All systems.</summary>
    public static readonly string[] All =
    [
        Wiber, WiberTls, WiberTrimmed, WiberHttp, WiberKafka, WiberArchive, WiberBaseline, KafkaMock, Kafka, Nats, NatsSync, RabbitMq,
        Etcd, WiberDistant, NatsDistant,
    ];
}
