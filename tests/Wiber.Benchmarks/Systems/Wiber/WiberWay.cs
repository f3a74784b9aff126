namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>How messages come to Wiber's nodes.</summary>
internal enum WiberWay
{
    /// <summary>Through Wiber.Client.</summary>
    Client,

    /// <summary>Single messages as hand-written POSTs of JSON.</summary>
    Http,

    /// <summary>Through Confluent's client of Kafka.</summary>
    Kafka,

    /// <summary>As <see cref="Client"/>, but stored messages are moved to the archive before they are read.</summary>
    Archive,
}
