using System.Collections.Concurrent;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;

namespace Wiber.Node.Api.Kafka.Transactions;

/// <summary>
/// The transaction coordinator. Each request is one log entry, and the state machine checks its epoch, so the leader keeps no
/// state that an election could lose.
/// </summary>
internal sealed class TransactionHandler(
    ClusterConfig clusterConfig, MessageBroker broker, LogProposer proposer, GroupCoordinator coordinator,
    GroupOffsetsHandler offsets)
{
    /// <summary>The first version of EndTxn and TxnOffsetCommit that belongs to the second protocol (KIP-890).</summary>
    private const short SecondProtocolVersion = 5;

    /// <summary>The first versions that know <see cref="KafkaError.ProducerFenced"/>.</summary>
    private const short FencedVersion = 2;
    private const short InitFencedVersion = 4;

    /// <summary>For each transactional id, the connection that its current epoch used last.</summary>
    private readonly ConcurrentDictionary<string, (ProducerEpoch Producer, long Connection)> _connections = new();

    private readonly OffsetCommitWatch _commits = new();

    public async ValueTask<InitProducerIdResponse> InitAsync(InitProducerIdRequest request, KafkaCall call)
    {
        var sent = new ProducerEpoch(request.ProducerId, request.ProducerEpoch);
        (KafkaError error, ProducerEpoch producer) =
            request.TransactionTimeoutMs <= 0 || request.TransactionTimeoutMs > clusterConfig.Limits.KafkaTransactionTimeoutMsMax
                ? Fail(KafkaError.InvalidTransactionTimeout)
            : (sent.ProducerId < 0) != (sent.Epoch < 0) ? Fail(KafkaError.InvalidRequest)
            : await ProposeAsync(
                new InitTransactions(
                    request.TransactionalId!, sent.ProducerId < 0 ? ProducerEpoch.None : sent, request.TransactionTimeoutMs),
                call,
                call.Version >= InitFencedVersion);
        return new() { ErrorCode = (short)error, ProducerId = producer.ProducerId, ProducerEpoch = producer.Epoch };
    }

    public async ValueTask<AddPartitionsToTxnResponse> AddPartitionsAsync(AddPartitionsToTxnRequest request, KafkaCall call)
    {
        string id = request.V3AndBelowTransactionalId;
        bool isKnown = request.V3AndBelowTopics.All(topic => topic.Partitions.All(each => broker.FindBounds(topic.Name, each) is not null));
        KafkaError error = await EnterAsync(id, call, isDecidedByLog: isKnown);
        var partitions = new HashSet<TopicPartition>();
        var rejected = new Dictionary<(string Topic, int Partition), KafkaError>();
        foreach (AddPartitionsToTxnRequest.AddPartitionsToTxnTopic topic in error == KafkaError.None ? request.V3AndBelowTopics : [])
        {
            KafkaError denied = call.Admit(ClientAction.Publish, topic.Name);
            TopicMetadata? known = broker.FindTopic(topic.Name);
            foreach (int partition in topic.Partitions)
            {
                if (denied == KafkaError.None && (uint)partition < (uint)(known?.Partitions.Count ?? 0))
                {
                    partitions.Add(new TopicPartition(known!.Number, partition));
                }
                else
                {
                    rejected[(topic.Name, partition)] = denied == KafkaError.None ? KafkaError.UnknownTopicOrPartition : denied;
                }
            }
        }

        if (error == KafkaError.None)
        {
            var producer = new ProducerEpoch(request.V3AndBelowProducerId, request.V3AndBelowProducerEpoch);
            error = rejected.Count > 0
                ? KafkaError.OperationNotAttempted
                : (await ProposeAsync(new AddToTransaction(id, producer, [.. partitions]), call, call.Version >= FencedVersion)).Error;
        }

        return new AddPartitionsToTxnResponse
        {
            ResultsByTopicV3AndBelow =
            [
                .. request.V3AndBelowTopics.Select(topic => new AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult
                {
                    Name = topic.Name,
                    ResultsByPartition =
                    [
                        .. topic.Partitions.Select(partition => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                        {
                            PartitionIndex = partition,
                            PartitionErrorCode = (short)rejected.GetValueOrDefault((topic.Name, partition), error),
                        }),
                    ],
                }),
            ],
        };
    }

    public async ValueTask<AddOffsetsToTxnResponse> AddOffsetsAsync(AddOffsetsToTxnRequest request, KafkaCall call)
    {
        KafkaError error = call.Admit(request.TransactionalId);
        error = error == KafkaError.None ? call.Authorize(ClientAction.Consume, request.GroupId) : error;
        var add = new AddToTransaction(request.TransactionalId, new ProducerEpoch(request.ProducerId, request.ProducerEpoch), []);
        error = error == KafkaError.None ? (await ProposeAsync(add, call, call.Version >= FencedVersion)).Error : error;
        if (error == KafkaError.None)
        {
            _commits.Expect(request.TransactionalId, call);
        }

        return new AddOffsetsToTxnResponse { ErrorCode = (short)error };
    }

    public async ValueTask<EndTxnResponse> EndAsync(EndTxnRequest request, KafkaCall call)
    {
        CancelWatch(request.TransactionalId, call);
        var end = new EndTransaction(
            request.TransactionalId,
            new ProducerEpoch(request.ProducerId, request.ProducerEpoch),
            request.Committed,
            RaisesEpoch: call.Version >= SecondProtocolVersion);
        (KafkaError error, ProducerEpoch producer) = await ProposeAsync(end, call, call.Version >= FencedVersion);
        return new EndTxnResponse { ErrorCode = (short)error, ProducerId = producer.ProducerId, ProducerEpoch = producer.Epoch };
    }

    /// <summary>Validates the offsets as those of a plain commit, and stages them instead of committing them.</summary>
    public async ValueTask<TxnOffsetCommitResponse> CommitOffsetsAsync(TxnOffsetCommitRequest request, KafkaCall call)
    {
        CancelWatch(request.TransactionalId, call);
        var producer = new ProducerEpoch(request.ProducerId, request.ProducerEpoch);
        KafkaError denied = call.Admit(ClientAction.Transact, request.TransactionalId);
        OffsetCommitResponse response = await offsets.CommitAsync(ToPlainCommit(request), call, async commit =>
        {
            var stage = new StageOffsets(request.TransactionalId, producer, call.Version >= SecondProtocolVersion, commit);
            return (await ProposeAsync(stage, call, knowsFenced: false)).Error;
        });
        KafkaError ErrorOf(string topic, int partition, KafkaError error) => error switch
        {
            _ when denied != KafkaError.None => denied,
            KafkaError.None when broker.FindBounds(topic, partition) is null => KafkaError.UnknownTopicOrPartition,

            // Java treats the first as fatal, and aborts the transaction for the second.
            KafkaError.StaleMemberEpoch => KafkaError.IllegalGeneration,
            _ => error,
        };

        return new TxnOffsetCommitResponse
        {
            Topics =
            [
                .. response.Topics.Select(topic => new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic
                {
                    Name = topic.Name,
                    Partitions =
                    [
                        .. topic.Partitions.Select(each => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
                        {
                            PartitionIndex = each.PartitionIndex,
                            ErrorCode = (short)ErrorOf(topic.Name, each.PartitionIndex, (KafkaError)each.ErrorCode),
                        }),
                    ],
                }),
            ],
        };
    }

    private static OffsetCommitRequest ToPlainCommit(TxnOffsetCommitRequest request) => new()
    {
        GroupId = request.GroupId,
        GenerationIdOrMemberEpoch = request.GenerationId,
        MemberId = request.MemberId,
        GroupInstanceId = request.GroupInstanceId,
        Topics =
        [
            .. request.Topics.Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = topic.Name,
                Partitions =
                [
                    .. topic.Partitions.Select(each => new OffsetCommitRequest.OffsetCommitRequestPartition
                    {
                        PartitionIndex = each.PartitionIndex,
                        CommittedOffset = each.CommittedOffset,
                        CommittedLeaderEpoch = each.CommittedLeaderEpoch,
                        CommittedMetadata = each.CommittedMetadata,
                    }),
                ],
            }),
        ],
    };

    private static (KafkaError Error, ProducerEpoch Producer) Fail(KafkaError error) => (error, ProducerEpoch.None);

    private static KafkaError ErrorOf(TransactionOutcome outcome, bool knowsFenced) => outcome.Status switch
    {
        TransactionStatus.Done => KafkaError.None,
        TransactionStatus.UnknownProducer => KafkaError.InvalidProducerIdMapping,
        TransactionStatus.Fenced => knowsFenced ? KafkaError.ProducerFenced : KafkaError.InvalidProducerEpoch,
        TransactionStatus.InvalidState => KafkaError.InvalidTxnState,
        TransactionStatus.GroupRejected => KafkaGroupErrors.Of(outcome.GroupProblem, KafkaError.UnknownMemberId),
        _ => KafkaError.PolicyViolation,
    };

    private void CancelWatch(string id, KafkaCall call)
    {
        if (call.May(ClientAction.Transact, id))
        {
            _commits.Cancel(id);
        }
    }

    private async ValueTask<KafkaError> EnterAsync(string id, KafkaCall call, bool isDecidedByLog = true)
    {
        KafkaError error = call.Admit(ClientAction.Transact, id);
        error = error == KafkaError.None && !TransactionCommand.IsValidId(id) ? KafkaError.InvalidRequest : error;
        return error != KafkaError.None || (isDecidedByLog && coordinator.IsActive) ? error : await coordinator.EnterAsync(call.Ended);
    }

    /// <summary>If the outcome is unknown, the error is one that clients retry.</summary>
    private async ValueTask<(KafkaError Error, ProducerEpoch Producer)> ProposeAsync(
        TransactionCommand command, KafkaCall call, bool knowsFenced)
    {
        if (await EnterAsync(command.Id, call) is not KafkaError.None and var error)
        {
            return Fail(error);
        }

        RequireNewestConnection(command, call);
        try
        {
            TransactionOutcome outcome = (await proposer.ProposeAsync(command, call.Access.Caller)).Transaction!;
            if (outcome.Status == TransactionStatus.Done && command is not StageOffsets)
            {
                NoteConnection(command.Id, outcome.Producer, call.Runs.Connection);
            }

            return (ErrorOf(outcome, knowsFenced), outcome.Producer);
        }
        catch (ProblemException exception)
        {
            return Fail(KafkaGroupErrors.Of(exception.Problem));
        }
    }

    /// <summary>
    /// In the first protocol, an EndTxn that was delayed on an abandoned connection would end the producer's next transaction
    /// (KAFKA-17754). A client that still uses the connection reconnects and retries.
    /// </summary>
    /// <exception cref="KafkaException">The connection must be closed.</exception>
    private void RequireNewestConnection(TransactionCommand command, KafkaCall call)
    {
        if (command is EndTransaction { RaisesEpoch: false } end
            && _connections.TryGetValue(end.Id, out (ProducerEpoch Producer, long Connection) last)
            && last.Producer == end.Producer
            && last.Connection > call.Runs.Connection)
        {
            throw new KafkaException(
                KafkaError.NotCoordinator, "dropped a late EndTxn request, because its producer uses a newer connection");
        }
    }

    private void NoteConnection(string id, ProducerEpoch producer, long connection)
    {
        if (_connections.TryGetValue(id, out (ProducerEpoch Producer, long Connection) last))
        {
            connection = last.Producer == producer ? Math.Max(last.Connection, connection) : connection;
        }
        else if (_connections.Count >= TransactionLimits.IdsMax)
        {
            _connections.Clear();
        }

        _connections[id] = (producer, connection);
    }
}
