using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Api.Limits;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Wiber.Node.Storage.Archive;
using Wiber.Protocol.Messages;
using static Wiber.Node.Api.Kafka.Protocol.FetchResponse;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Returns messages to Kafka consumers, and waits if there are none. Only the first batch of a response may exceed the consumer's
/// byte limits, so that the consumer always makes progress.
/// </summary>
internal sealed class FetchHandler(MessageBroker broker, ReplicaLoop loop, NodeLimits limits, KafkaCluster cluster, DeliveryInterceptor faults)
{
    /// <summary>A consumer may ask for all there is; it gets so much at a time.</summary>
    private const int BytesMax = 16 * 1024 * 1024;

    /// <summary>
    /// The first batch is split above this size, which is Kafka's default limit. A stored batch can be eight times as large.
    /// </summary>
    private const int FirstBatchBytesMax = 1024 * 1024;

    /// <summary>More than a decoded request takes for one partition, even if that has a topic with a long name to itself.</summary>
    private const int RequestBytesPerPartition = 2 * 1024;

    /// <summary>What came is read anew for a consumer that waits for more bytes, so not with every message.</summary>
    private static readonly TimeSpan GatheringPause = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan LookingPause = TimeSpan.FromMilliseconds(100);

    public async ValueTask<FetchResponse> AnswerAsync(FetchRequest request, KafkaCall call)
    {
        if (request.SessionId != 0)
        {
            // None is ever given out.
            return new FetchResponse { ErrorCode = (short)KafkaError.FetchSessionIdNotFound };
        }

        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(call.Ended);

        // A request that is larger than any consumer needs gets its response at once, so that it cannot hold the node's memory.
        bool mayWait = call.Memory.Reserved <= (broker.PartitionCount + 16L) * RequestBytesPerPartition;
        waiting.CancelAfter(mayWait ? Math.Clamp(request.MaxWaitMs, 0, ApiLimits.WaitMsMax) : 0);
        while (true)
        {
            CancellationToken leaderChanged = loop.LeaderChanged;
            var pass = new FetchPass(request, call, cluster.Leader);
            call.ResponseBuffers = pass;
            await ReadAsync(pass);
            if (pass.Bytes >= request.MinBytes || pass.IsFull || pass.HasErrors || waiting.IsCancellationRequested
                || !await IsMoreComingAsync(pass, leaderChanged, waiting.Token))
            {
                if (pass.Sent is not null)
                {
                    await PassFaultsAsync(pass.Sent, call);
                }

                call.Ended.ThrowIfCancellationRequested();
                return pass.Response;
            }

            if (pass.Bytes > 0)
            {
                await Task.Delay(GatheringPause, waiting.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            pass.Dispose();
            call.Memory.ReleaseResponse();
        }
    }

    private async Task PassFaultsAsync(List<(string Topic, int Partition, long First, long End)> sent, KafkaCall call)
    {
        foreach (var topic in sent.GroupBy(range => range.Topic))
        {
            (int, long)[] messages =
                [.. topic.SelectMany(range => Enumerable.Range(0, (int)(range.End - range.First)).Select(i => (range.Partition, range.First + i)))];
            foreach (string group in faults.FindGroups(topic.Key, call.Client.Id, call.Client.Address))
            {
                await faults.PassAsync(topic.Key, group, messages, maySplit: false, call.Ended);
            }
        }
    }

    private async ValueTask ReadAsync(FetchPass pass)
    {
        var topics = new List<FetchResponse.FetchableTopicResponse>();
        KafkaError unknownId = pass.Call.Version >= 13 && pass.Request.Topics.Any(asked => cluster.FindTopic(asked.TopicId) is null)
            ? await cluster.ConfirmUnknownIdAsync(pass.Call.Ended)
            : KafkaError.UnknownTopicId;
        foreach (FetchRequest.FetchTopic asked in pass.Request.Topics)
        {
            string? name = pass.Call.Version < 13 ? asked.Topic : cluster.FindTopic(asked.TopicId);
            KafkaError denied = name is null ? unknownId
                : pass.Call.Admit(name == TopicName.MirrorCheckpoints ? ClientAction.ReadFiltered : ClientAction.ReadTopic, name);
            var partitions = new List<PartitionData>();
            foreach (FetchRequest.FetchPartition partition in asked.Partitions)
            {
                partitions.Add(denied == KafkaError.None ? await ReadAsync(pass, name!, partition) : Refuse(partition.Partition, denied));
            }

            topics.Add(new() { Topic = asked.Topic, TopicId = asked.TopicId, Partitions = partitions });
        }

        pass.Response.Responses = topics;
        pass.HasErrors = topics.Exists(topic => topic.Partitions.Any(each => each.ErrorCode != (short)KafkaError.None));
    }

    private async ValueTask<PartitionData> ReadAsync(FetchPass pass, string topic, FetchRequest.FetchPartition asked)
    {
        (KafkaError error, PartitionBounds bounds) =
            await FindAsync(topic, asked.Partition, asked.CurrentLeaderEpoch, asked.FetchOffset, pass);
        if (error != KafkaError.None)
        {
            PartitionData refusal = Refuse(asked.Partition, error);
            refusal.CurrentLeader = new() { LeaderId = pass.Leader.NodeId, LeaderEpoch = pass.Leader.Epoch };
            return refusal;
        }

        pass.Waits.Add((topic, asked.Partition, bounds.EndOffset));
        ReadOnlyMemory<byte> records = default;
        if (asked.FetchOffset < bounds.EndOffset && !pass.IsFull && HasRoom(pass))
        {
            try
            {
                records = ReadRecords(pass, topic, asked);
            }
            catch (ArchiveCorruptException)
            {
                return Refuse(asked.Partition, KafkaError.KafkaStorageError);
            }

            pass.Bytes += records.Length;
            pass.Call.Memory.CountResponse(records.Length);
        }

        return new()
        {
            PartitionIndex = asked.Partition,
            HighWatermark = bounds.HighWatermark,
            LastStableOffset = bounds.EndOffset,
            LogStartOffset = bounds.FirstOffset,
            Records = records,
        };
    }

    /// <exception cref="ArchiveCorruptException">The messages are being repaired.</exception>
    private ReadOnlyMemory<byte> ReadRecords(FetchPass pass, string topic, FetchRequest.FetchPartition asked)
    {
        int responseBytesLeft = Math.Clamp(pass.Request.MaxBytes, 0, BytesMax) - pass.Bytes;
        int bytesMax = Math.Min(responseBytesLeft, asked.PartitionMaxBytes);
        using BatchReadResult read = ReadBatches(topic, asked.Partition, asked.FetchOffset, Math.Max(bytesMax, 1));
        var writer = new RecordBatchWriter(read.Batches.Sum(batch => batch.Bytes));
        pass.Writers.Add(writer);
        bool hasLogTimestamps = broker.FindConfig(topic)?.Kafka.IsLogAppendTime ?? false;

        // A fetch does not name its group, so all Kafka clients get the retries of a group that has moved to Kafka clients.
        ReadFilter.Condition isHidden = (in message) =>
            SentBackMark.FindAddressee(message, topic) is { } group && !broker.Groups.IsOfKafka(group);
        foreach (StoredBatch batch in read.Batches)
        {
            bool isFirst = pass.Bytes + writer.Bytes == 0;
            int limit = isFirst ? Math.Max(bytesMax, FirstBatchBytesMax) : bytesMax;
            var selection = new RecordSelection(asked.FetchOffset, limit, isFirst, pass.Leader.Epoch, hasLogTimestamps)
            {
                IsVisible = topic == TopicName.MirrorCheckpoints ? Authorization.Narrow(pass.Caller, topic, []) : null,
                IsHidden = isHidden,
            };
            if (!StoredRecords.Write(writer, batch, selection))
            {
                pass.IsFull = responseBytesLeft <= asked.PartitionMaxBytes;
                return writer.Written;
            }

            if (faults.IsArmed && MessageBatchReader.TryOpen(batch.Body.Span, out MessageBatchReader messages, out _))
            {
                long end = batch.Place.BaseOffset + Enumerable.Range(0, messages.Count).Count(batch.Place.IsStored);
                (pass.Sent ??= []).Add((topic, asked.Partition, Math.Clamp(asked.FetchOffset, batch.Place.BaseOffset, end), end));
            }
        }

        // Consumers skip offsets without a record when a later record arrives. At the end of a partition only a control batch
        // moves all of them to the end offset.
        long next = read.IsComplete ? read.EndOffset : read.NextOffset;
        if (writer.Bytes == 0 && read.Status == ReadStatus.Found && next > asked.FetchOffset)
        {
            writer.AddMarker(next - 1, pass.Leader.Epoch, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            if (pass.Bytes > 0 && writer.Bytes > bytesMax)
            {
                writer.Clear();
            }
        }

        pass.IsFull = writer.Bytes > 0 && writer.Bytes >= responseBytesLeft;
        return writer.Written;
    }

    /// <summary>Continues a read that ended within a long run of removed messages, which the consumer would repeat.</summary>
    private BatchReadResult ReadBatches(string topic, int partition, long offset, int bytesMax)
    {
        while (true)
        {
            BatchReadResult read = broker.ReadBatches(topic, partition, offset, bytesMax);
            if (read.Batches.Count > 0 || read.IsComplete || read.NextOffset <= offset)
            {
                return read;
            }

            offset = read.NextOffset;
            read.Dispose();
        }
    }

    /// <summary>While the node's responses are at their limit, a consumer gets what was read so far, or waits.</summary>
    private bool HasRoom(FetchPass pass)
    {
        pass.IsThrottled = pass.IsThrottled || !limits.AnswerBytes.HasRoom(pass.Caller.Grant?.Name);
        return !pass.IsThrottled;
    }

    /// <summary>Finds what a partition holds, if this node leads and the client knows that.</summary>
    private async ValueTask<(KafkaError Error, PartitionBounds Bounds)> FindAsync(
        string topic, int partition, int knownEpoch, long offset, FetchPass pass)
    {
        KafkaError error = KafkaCluster.CheckLeader(pass.Leader, knownEpoch);
        if (error != KafkaError.None)
        {
            return (error, default);
        }

        PartitionBounds? bounds = broker.FindBounds(topic, partition);
        if ((bounds is null || offset < bounds.Value.FirstOffset || offset > bounds.Value.HighWatermark) && !pass.IsConfirmed)
        {
            error = await cluster.ConfirmAsync(pass.Call.Ended);
            if (error != KafkaError.None)
            {
                return (error, default);
            }

            pass.IsConfirmed = true;
            bounds = broker.FindBounds(topic, partition);
        }

        return bounds is not { } found ? (KafkaError.UnknownTopicOrPartition, default)
            : offset < found.FirstOffset || offset > found.HighWatermark ? (KafkaError.OffsetOutOfRange, found)
            : (KafkaError.None, found);
    }

    /// <summary>Waits until a partition has new messages or the leader changes. Returns false if the wait timed out.</summary>
    private async ValueTask<bool> IsMoreComingAsync(FetchPass pass, CancellationToken leaderChanged, CancellationToken waiting)
    {
        if (pass.IsThrottled)
        {
            // Sending what was read frees memory; waiting with it would not.
            if (pass.Bytes > 0)
            {
                return false;
            }

            await Task.Delay(LookingPause, waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return !waiting.IsCancellationRequested;
        }

        using var anyCame = CancellationTokenSource.CreateLinkedTokenSource(waiting, leaderChanged);
        Task[] waits =
        [
            .. (pass.Waits.Count > 1 ? pass.Waits.Distinct() : pass.Waits)
                .Select(each => broker.WaitForMessagesAsync(each.Topic, each.Partition, each.End, anyCame.Token)),
        ];
        if (waits.Length == 0)
        {
            await Task.Delay(Timeout.Infinite, waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }

        Task first = await Task.WhenAny(waits);
        await anyCame.CancelAsync();
        await Task.WhenAll(waits).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (first.IsFaulted)
        {
            // As many wait as may: this one looks again now and then, and is not sent away to ask at once.
            await Task.Delay(LookingPause, waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return !waiting.IsCancellationRequested;
    }

    private static PartitionData Refuse(int partition, KafkaError error) => new()
    {
        PartitionIndex = partition, ErrorCode = (short)error, HighWatermark = -1, Records = ReadOnlyMemory<byte>.Empty,
    };

    /// <summary>One look at all partitions of a request. Its response is good until it is disposed of.</summary>
    private sealed class FetchPass(FetchRequest request, KafkaCall call, KafkaLeader leader) : IDisposable
    {
        public FetchRequest Request => request;

        public KafkaCall Call => call;

        public Caller Caller { get; } = call.Access.Caller;

        public KafkaLeader Leader => leader;

        public FetchResponse Response { get; } = new();

        /// <summary>Where the records of the response lie.</summary>
        public List<RecordBatchWriter> Writers { get; } = [];

        /// <summary>Bytes of the records so far.</summary>
        public int Bytes { get; set; }

        public bool HasErrors { get; set; }

        /// <summary>The offsets of the response's whole batches while faults are injected; otherwise null.</summary>
        public List<(string Topic, int Partition, long First, long End)>? Sent { get; set; }

        /// <summary>The response has reached the request's byte limit.</summary>
        public bool IsFull { get; set; }

        /// <summary>Messages were left out because the node's responses are at their limit.</summary>
        public bool IsThrottled { get; set; }

        /// <summary>This node has applied everything that was acknowledged before.</summary>
        public bool IsConfirmed { get; set; }

        /// <summary>What may get more, and its end so far.</summary>
        public List<(string Topic, int Partition, long End)> Waits { get; } = [];

        public void Dispose()
        {
            Writers.ForEach(writer => writer.Dispose());
            Writers.Clear();
        }
    }
}
