using Confluent.Kafka;
using Wiber.Client.Configuration;
using Wiber.Testing.Endurance;
using Wiber.Testing.Transfers;
using Wiber.Trials.Transactions;

namespace Wiber.Trials.Endurance.Clients;

/// <summary>The librdkafka clients: an idempotent producer, a group, a transactional worker and a reader of its ledger.</summary>
internal sealed class KafkaClients(ClientProgram program)
{
    public const string Group = $"{ClientPause.KafkaPrefix}group";
    public const string LedgerReader = $"{ClientPause.KafkaPrefix}ledger-reader";
    public const string Teller = $"{ClientPause.KafkaPrefix}teller";

    public IEnumerable<Task> Start() =>
    [
        ProduceAsync(Load.Clicks),
        OnThread(Work),
        program.AfterAsync(ClientProgram.Upgraded, () => OnThread(ReadLedger)),
        program.AfterAsync(ClientProgram.Upgraded, () => OnThread(Transfer)),
    ];

    private static Task OnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static ClientConfig Configure()
    {
        (ClusterConfig cluster, string token) = ClientProgram.ReadLogin();
        ClientConfig config = TransferWorker.Configure(string.Join(',', cluster.Nodes.Select(node => node.KafkaAddress)));
        config.SecurityProtocol = SecurityProtocol.SaslSsl;
        config.SslCaLocation = cluster.Tls!.Authority;
        config.SaslMechanism = SaslMechanism.Plain;
        config.SaslUsername = "shop";
        config.SaslPassword = token;

        // The default is a minute, for which the client would wait at an address that a node has left.
        config.SocketTimeoutMs = 5_000;
        config.SocketConnectionSetupTimeoutMs = 5_000;

        // The default is five minutes. After two quick leader changes, a consumer may not fetch until the next refresh.
        config.TopicMetadataRefreshIntervalMs = 30_000;
        return config;
    }

    private static void Log(string client, LogMessage line) => Console.WriteLine($"{Recorder.Now} {client}: {line.Message}");

    private static IConsumer<string, string> CreateConsumer(string name)
    {
        var config = new ConsumerConfig(Configure())
        {
            GroupId = Group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoOffsetStore = false,
            SessionTimeoutMs = 10_000,

            // This is also the timeout of JoinGroup. The default is five minutes, which the client would wait at a vanished host.
            MaxPollIntervalMs = 15_000,
        };
        return new ConsumerBuilder<string, string>(config).SetLogHandler((_, line) => Log(name, line)).Build();
    }

    private static ConsumeResult<string, string> Consume(IConsumer<string, string> consumer)
    {
        while (true)
        {
            try
            {
                return consumer.Consume();
            }
            catch (ConsumeException exception) when (!exception.Error.IsFatal)
            {
                Console.WriteLine($"{Recorder.Now} {consumer.Name}: {exception.Message}");
            }
        }
    }

    private async Task ProduceAsync(Load load)
    {
        var config = new ProducerConfig(Configure()) { EnableIdempotence = true, MessageTimeoutMs = 0, LingerMs = 0 };
        using IProducer<string, string> producer =
            new ProducerBuilder<string, string>(config).SetLogHandler((_, line) => Log(load.Producer, line)).Build();
        await program.ProduceAsync(load, async (recorder, number) =>
        {
            var message = new Message<string, string> { Key = load.KeyOf(number)!, Value = load.PayloadOf(number)! };
            DeliveryResult<string, string> result = await producer.ProduceAsync(load.Topic, message);
            string text = Load.Describe(message.Key, message.Value);
            recorder.Write(Observed.Acked, load.Topic, number, result.Partition, result.Offset, text);
        });
    }

    private void Work()
    {
        using var recorder = new Recorder(program.Folder, Group);
        using IConsumer<string, string> consumer = CreateConsumer(Group);
        consumer.Subscribe(Load.Orders.Topic);
        while (true)
        {
            ConsumeResult<string, string> job = Consume(consumer);
            string text = Load.Describe(job.Message.Key, job.Message.Value);
            recorder.Write(Observed.Done, job.Topic, Load.NumberOf(job.Message.Value), job.Partition, job.Offset, text);
            consumer.StoreOffset(job);
        }
    }

    private void ReadLedger()
    {
        using var recorder = new Recorder(program.Folder, LedgerReader);
        using IConsumer<string, string> consumer = CreateConsumer(LedgerReader);
        consumer.Assign(Enumerable.Range(0, TransferWorker.LedgerPartitions)
            .Select(partition => new TopicPartitionOffset(TransferWorker.Ledger, partition, 0)));
        while (true)
        {
            ConsumeResult<string, string> read = Consume(consumer);
            string text = read.Message.Value;
            recorder.Write(Observed.Read, read.Topic, LedgerEntry.Parse(text).Attempt, read.Partition, read.Offset, text);
        }
    }

    private void Transfer()
    {
        using var recorder = new Recorder(program.Folder, Teller);
        using var stop = new CancellationTokenSource();
        _ = program.AfterAsync(ClientProgram.Stop, stop.CancelAsync);
        long offset = new TransferWorker(Configure, worker: 0, Record, commitsHalfway: false).Run(seed: 1, stop.Token);
        recorder.Write(Observed.Committed, TransferWorker.Orders, offset);
        program.Signal(ClientProgram.FinishedFileOf(Teller));

        void Record(long attempt, TransferOutcome outcome)
        {
            recorder.Write(Observed.Transaction, TransferWorker.Ledger, attempt, text: $"{outcome}");
            if (outcome == TransferOutcome.Committed)
            {
                Thread.Sleep(Load.Interval);
            }
        }
    }
}
