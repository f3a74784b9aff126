using Confluent.Kafka;
using Microsoft.Extensions.Logging;
using Streamiz.Kafka.Net;
using Streamiz.Kafka.Net.SerDes;
using Streamiz.Kafka.Net.Table;

namespace Wiber.KafkaTests;

/// <summary>
/// A Streamiz word count with exactly-once processing and a RocksDB store. It is the entry point of this assembly, so that
/// <see cref="StreamProcessingTests"/> can run it as a process and kill it.
/// </summary>
internal static class WordCount
{
    public const string Input = "wc-in";
    public const string Output = "wc-out";

    /// <summary>Runs until it fails or its standard input ends. The arguments are the brokers, a token and a state folder.</summary>
    public static async Task RunAsync(string[] arguments)
    {
        var config = new StreamConfig<StringSerDes, StringSerDes>
        {
            ApplicationId = "wc",
            BootstrapServers = arguments[0],
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = "wc",
            SaslPassword = arguments[1],
            StateDir = arguments[2],
            Guarantee = ProcessingGuarantee.EXACTLY_ONCE,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            SessionTimeoutMs = 3_000,
            HeartbeatIntervalMs = 500,

            // Each start has a new transactional id, so only the timeout ends the transaction of a killed instance.
            TransactionTimeoutMs = 8_000,
            Logger = LoggerFactory.Create(logging => logging.SetMinimumLevel(LogLevel.Warning).AddConsole()),
        };
        var builder = new StreamBuilder();
        builder.Stream<string, string>(Input)
            .FlatMapValues((line, _) => line.Split(' '))
            .GroupBy((_, word, _) => word)
            .Count(RocksDb.As<string, long, StringSerDes, Int64SerDes>("counts"))
            .ToStream()
            .MapValues((count, _) => $"{count}")
            .To<StringSerDes, StringSerDes>(Output);

        using var stream = new KafkaStream(builder.Build(), config);
        stream.StateChanged += (_, state) =>
        {
            if (state.Equals(KafkaStream.State.ERROR) || state.Equals(KafkaStream.State.NOT_RUNNING))
            {
                Environment.Exit(1);
            }
        };
        await stream.StartAsync();
        await Console.In.ReadToEndAsync();
    }
}
