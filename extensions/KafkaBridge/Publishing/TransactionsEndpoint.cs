using System.Globalization;
using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Protocol.Api;

namespace Wiber.Kafka.Publishing;

/// <summary>Serves <c>POST /v1/transactions/{id}/init</c> and <c>/commit</c> with Kafka's transactional producers.</summary>
internal sealed class TransactionsEndpoint(KafkaConnection kafka) : IDisposable
{
    /// <summary>Each producer has its own threads and connections.</summary>
    private const int SessionsMax = 8;

    private readonly Lock _gate = new();

    /// <summary>The least recently used first.</summary>
    private readonly List<TransactionSession> _sessions = [];
    private long _lastProducerId;

    public async Task InitAsync(HttpContext context, string id)
    {
        TransactionSession session = context.Request.Query.ContainsKey("producerId") ? Find(context, id) : Open(id);
        await WriteAsync(context, session, await session.NextEpochAsync().WaitAsync(context.RequestAborted));
    }

    public async Task CommitAsync(HttpContext context, string id)
    {
        TransactionSession session = Find(context, id);
        int epoch = int.Parse(context.Request.Query["epoch"].ToString(), NumberStyles.None, CultureInfo.InvariantCulture);
        byte[] body = await PublishEndpoint.ReadBodyAsync(context);
        await session.CommitAsync(epoch, body).WaitAsync(context.RequestAborted);
        await WriteAsync(context, session, epoch + 1);
    }

    public void Dispose()
    {
        TransactionSession[] sessions;
        lock (_gate)
        {
            sessions = [.. _sessions];
            _sessions.Clear();
        }

        // A transaction that stays open blocks the target's readers until it times out.
        Task.WaitAll([.. sessions.Select(each => each.CloseAsync())], KafkaTimes.Change);
    }

    private static Task WriteAsync(HttpContext context, TransactionSession session, int epoch) => context.Response.WriteAsJsonAsync(
        new TransactionEpoch(session.ProducerId, epoch), MirrorJsonContext.Default.TransactionEpoch, cancellationToken: context.RequestAborted);

    private TransactionSession Open(string id)
    {
        lock (_gate)
        {
            TransactionSession? old =
                _sessions.Find(each => each.Id == id) ?? (_sessions.Count == SessionsMax ? _sessions[0] : null);
            if (old is not null)
            {
                _sessions.Remove(old);
            }

            // The old producer closes first, because it could otherwise fence the new one by recovering from an error.
            string producerId = (++_lastProducerId).ToString(CultureInfo.InvariantCulture);
            _sessions.Add(new TransactionSession(kafka, id, producerId, old?.CloseAsync() ?? Task.CompletedTask));
            return _sessions[^1];
        }
    }

    private TransactionSession Find(HttpContext context, string id)
    {
        lock (_gate)
        {
            TransactionSession session =
                _sessions.Find(each => each.Id == id && each.ProducerId == context.Request.Query["producerId"])
                ?? throw TransactionSession.Fenced("a newer producer has replaced this one");
            _sessions.Remove(session);
            _sessions.Add(session);
            return session;
        }
    }
}

/// <summary>A transactional producer. It runs one transaction at a time, and remembers the outcome of the last one.</summary>
internal sealed class TransactionSession
{
    /// <summary>A cluster creates its transaction log on first use.</summary>
    private static readonly TimeSpan InitTimeout = TimeSpan.FromSeconds(30);

    private readonly KafkaConnection _kafka;
    private readonly IProducer<byte[]?, byte[]?> _producer;
    private readonly Lock _gate = new();
    private readonly Task _init;
    private Task _last;
    private int _epoch;
    private volatile bool _isClosing;

    public TransactionSession(KafkaConnection kafka, string id, string producerId, Task predecessor)
    {
        (_kafka, Id, ProducerId) = (kafka, id, producerId);
        _producer = kafka.CreateProducer(
            new Dictionary<string, string>
            {
                // A commit sends what lingers.
                ["linger.ms"] = "50",
                ["message.max.bytes"] = $"{2 * Client.Messages.MessageBatchLimits.PayloadBytesMax}",
                ["queue.buffering.max.messages"] = "1000000",
                ["retry.backoff.ms"] = "10",
                ["transaction.timeout.ms"] = "30000",
            },
            new Dictionary<string, string>
            {
                ["transactional.id"] = id,
                ["acks"] = "all",
                ["enable.idempotence"] = "true",
                ["message.timeout.ms"] = "0",
                ["dotnet.producer.enable.delivery.reports"] = "false",
            },
            _ => { }).Build();
        _last = _init = RunAfter(predecessor, Init);
    }

    public string Id { get; }

    public string ProducerId { get; }

    public static BridgeProblem Fenced(string detail) => new(StatusCodes.Status409Conflict, "producer_fenced", detail);

    /// <summary>Returns an epoch that no commit has used.</summary>
    public async Task<int> NextEpochAsync()
    {
        await _init;
        lock (_gate)
        {
            return _epoch + 1;
        }
    }

    /// <summary>Commits framed batches. A resend gets the outcome of the first request.</summary>
    public Task CommitAsync(int epoch, byte[] frames)
    {
        lock (_gate)
        {
            if (_isClosing || epoch < _epoch)
            {
                throw Fenced("a newer transaction has replaced this one");
            }

            if (epoch > _epoch)
            {
                (_epoch, _last) = (epoch, RunAfter(_last, () => Commit(frames)));
            }

            return _last;
        }
    }

    public Task CloseAsync()
    {
        lock (_gate)
        {
            _isClosing = true;
            return RunAfter(_last, _producer.Dispose);
        }
    }

    /// <summary>The calls of a transactional producer block, so they get their own thread.</summary>
    private static Task RunAfter(Task previous, Action action) =>
        previous.ContinueWith(_ => action(), CancellationToken.None, TaskContinuationOptions.LongRunning, TaskScheduler.Default);

    private void Init()
    {
        try
        {
            _producer.InitTransactions(InitTimeout);
        }
        catch (KafkaRetriableException error)
        {
            throw new BridgeProblem(
                StatusCodes.Status409Conflict,
                "not_ready",
                $"the Kafka cluster's transaction coordinator is unavailable: {error.Message}");
        }
        catch (KafkaException error)
        {
            throw BridgeProblem.NeedsWiber($"the Kafka cluster does not permit transactions: {error.Message}");
        }
    }

    private void Commit(byte[] frames)
    {
        var batches = new List<(TopicPartition Target, IReadOnlyList<Record> Records)>();
        for (ReadOnlySpan<byte> rest = frames; !rest.IsEmpty;)
        {
            IReadOnlyList<Record> records = RecordBatch.ReadNext(ref rest, out BatchHead head);
            batches.Add((new TopicPartition(head.Topic, head.Partition), records));
        }

        try
        {
            _producer.BeginTransaction();
            foreach ((TopicPartition target, IReadOnlyList<Record> records) in batches)
            {
                foreach (Record record in records)
                {
                    _producer.Produce(target, record.Message);
                }
            }

            Complete(_producer.CommitTransaction);
        }
        catch (KafkaException error) when (error is KafkaTxnRequiresAbortException or ProduceException<byte[]?, byte[]?>)
        {
            Abort();
            BridgeProblem problem = BridgeProblem.Of(error.Error, _kafka);
            bool isPermanent = problem.Code is "too_large" or WiberErrorCodes.Forbidden or WiberErrorCodes.UnknownTopic
                || error.Error.Code is ErrorCode.InvalidRecord or ErrorCode.InvalidTimestamp or ErrorCode.InvalidMsg
                    or ErrorCode.PolicyViolation or ErrorCode.TopicException or ErrorCode.InvalidRequest;
            throw isPermanent ? problem : new BridgeProblem(StatusCodes.Status409Conflict, "transaction_aborted", error.Message);
        }
        catch (KafkaException error)
        {
            throw Fenced(error.Message);
        }
    }

    private void Abort()
    {
        try
        {
            Complete(_producer.AbortTransaction);
        }
        catch (KafkaException error)
        {
            throw Fenced(error.Message);
        }
    }

    /// <summary>Repeats a call until its outcome is known.</summary>
    private void Complete(Action<TimeSpan> call)
    {
        while (true)
        {
            try
            {
                call(KafkaTimes.Answer);
                return;
            }
            catch (KafkaRetriableException) when (!_isClosing)
            {
                // The same call resumes the operation.
            }
        }
    }
}
