using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Kafka.Transactions;

/// <summary>Handles the requests of operators' tools: ListTransactions, DescribeTransactions and DescribeProducers.</summary>
internal sealed class TransactionTools(
    MessageBroker broker, ClockSynchronizer clocks, KafkaCluster cluster, GroupCoordinator coordinator)
{
    private const long UsPerMs = 1_000;

    /// <summary>Kafka's states. The first four are those of <see cref="TransactionPhase"/>; Wiber never has the others.</summary>
    private static readonly string[] States =
        ["Empty", "Ongoing", "CompleteCommit", "CompleteAbort", "PrepareCommit", "PrepareAbort", "Dead", "PrepareEpochFence"];

    /// <summary>Tools ask every node and merge the results, so a follower returns an empty list.</summary>
    public async ValueTask<ListTransactionsResponse> ListAsync(ListTransactionsRequest request, KafkaCall call)
    {
        if (await coordinator.EnterAsync(call.Ended) != KafkaError.None)
        {
            return new ListTransactionsResponse { ErrorCode = (short)coordinator.FindListError() };
        }

        HashSet<string> states = [.. request.StateFilters];
        HashSet<long> producerIds = [.. request.ProducerIdFilters];
        Timestamp now = clocks.Timestamp;
        TransactionDescription[] found =
        [
            .. from each in broker.Transactions.DescribeAll()
               where call.May(ClientAction.DescribeTransaction, each.Id)
                   && (states.Count == 0 || states.Contains(States[(int)each.Phase]))
                   && (producerIds.Count == 0 || producerIds.Contains(each.Producer.ProducerId))
                   && (request.DurationFilter < 0
                       || (each.Phase == TransactionPhase.Open
                           && (now - new Timestamp(each.BeganUs)).TotalMilliseconds > request.DurationFilter))
               select each,
        ];
        call.Memory.ReserveResponse(found.Length, found.Sum(each => (long)each.Id.Length * sizeof(char)));
        return new ListTransactionsResponse
        {
            UnknownStateFilters = [.. states.Except(States)],
            TransactionStates =
            [
                .. found.OrderBy(each => each.Id, StringComparer.Ordinal).Select(each => new ListTransactionsResponse.TransactionStateStruct
                {
                    TransactionalId = each.Id, ProducerId = each.Producer.ProducerId, TransactionState = States[(int)each.Phase],
                }),
            ],
        };
    }

    public async ValueTask<DescribeTransactionsResponse> DescribeAsync(DescribeTransactionsRequest request, KafkaCall call)
    {
        KafkaError error = await coordinator.EnterAsync(call.Ended);
        return new() { TransactionStates = [.. request.TransactionalIds.Distinct().Select(id => Describe(id, error, call))] };
    }

    public async ValueTask<DescribeProducersResponse> DescribeProducersAsync(DescribeProducersRequest request, KafkaCall call)
    {
        KafkaError error = await cluster.TryCatchUpAsync(call.Ended) ? KafkaError.None : KafkaError.NotLeaderOrFollower;
        Dictionary<(TopicPartition, long), long?> starts = broker.Transactions.DescribeOpen()
            .SelectMany(open => open.Partitions.Select(each => ((each.Partition, open.Producer.ProducerId), each.FirstOffset)))
            .ToDictionary();
        DescribeProducersResponse.PartitionResponse Describe(string topic, int partition)
        {
            KafkaError failure = call.Admit(topic) is not KafkaError.None and var denied ? denied : error;
            RecordProducerRow[]? producers = failure == KafkaError.None ? broker.ListProducers(topic, partition) : [];
            call.Memory.ReserveResponse(producers?.Length ?? 0, 0);
            return new()
            {
                PartitionIndex = partition,
                ErrorCode = (short)(producers is null ? KafkaError.UnknownTopicOrPartition : failure),
                ActiveProducers =
                [
                    .. (producers ?? []).Select(row => new DescribeProducersResponse.ProducerState
                    {
                        ProducerId = (long)row.Key.ProducerId,
                        ProducerEpoch = row.Epoch,
                        LastSequence = row.Batches[^1].Numbers.Last,
                        LastTimestamp = broker.Rewinds.ToCluster(row.LastUsedUs) / UsPerMs,
                        CoordinatorEpoch = -1,
                        CurrentTxnStartOffset =
                            starts.GetValueOrDefault((new TopicPartition(row.Key.Topic, partition), (long)row.Key.ProducerId)) ?? -1,
                    }),
                ],
            };
        }

        return new DescribeProducersResponse
        {
            Topics =
            [
                .. request.Topics.Select(topic => new DescribeProducersResponse.TopicResponse
                {
                    Name = topic.Name,
                    Partitions = [.. topic.PartitionIndexes.Select(partition => Describe(topic.Name, partition))],
                }),
            ],
        };
    }

    private DescribeTransactionsResponse.TransactionStateStruct Describe(string id, KafkaError error, KafkaCall call)
    {
        error = call.Admit(id) is not KafkaError.None and var denied ? denied : error;
        if (error != KafkaError.None || broker.Transactions.Describe(id) is not { } found)
        {
            return new()
            {
                TransactionalId = id, ErrorCode = (short)(error == KafkaError.None ? KafkaError.TransactionalIdNotFound : error),
            };
        }

        call.Memory.ReserveResponse(found.Partitions.Count, 0);
        return new()
        {
            TransactionalId = id,
            TransactionState = States[(int)found.Phase],
            TransactionTimeoutMs = found.TimeoutMs,
            TransactionStartTimeMs =
                found.Phase == TransactionPhase.Open ? broker.Rewinds.ToCluster(found.BeganUs) / UsPerMs : -1,
            ProducerId = found.Producer.ProducerId,
            ProducerEpoch = found.Producer.Epoch,
            Topics =
            [
                .. from each in found.Partitions
                   group each.Partition.Partition by each.Partition.Topic into topic
                   let name = broker.FindTopicName(topic.Key)
                   where name is not null && call.May(ClientAction.DescribeTopic, name)
                   select new DescribeTransactionsResponse.TopicData { Topic = name, Partitions = [.. topic] },
            ],
        };
    }
}
