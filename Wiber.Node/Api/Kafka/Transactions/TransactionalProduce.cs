using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Kafka.Transactions;

/// <summary>The transactional id of a Produce request, after authorization.</summary>
/// <param name="Error">The reason to reject its transactional batches, if there is one.</param>
/// <param name="ProducerId">The producer id that belongs to it. Any other would write into another client's transaction.</param>
/// <param name="MayOpen">Whether a batch adds its partition to the transaction.</param>
internal sealed record TransactionalProduce(KafkaError Error, long? ProducerId = null, bool MayOpen = false)
{
    /// <summary>The first version of Produce that belongs to the second protocol (KIP-890).</summary>
    private const short SecondProtocolVersion = 12;

    private static readonly TransactionalProduce WithoutId = new(KafkaError.TransactionalIdAuthorizationFailed);

    public static ValueTask<TransactionalProduce> FindAsync(
        ProduceRequest request, KafkaCall call, MessageBroker broker, KafkaCluster cluster) =>
        request.TransactionalId is { } id ? FindAsync(id, request, call, broker, cluster) : new(WithoutId);

    /// <summary>The numbers to store a batch with: marked, if the batch is transactional.</summary>
    /// <exception cref="KafkaException">The batch does not belong to this transactional id.</exception>
    public RecordNumbers? Mark(RecordBatch batch, RecordNumbers? numbers) =>
        !batch.IsTransactional ? numbers
        : Error != KafkaError.None ? throw new KafkaException(Error, "the transactional id of the request cannot be used")
        : numbers is { } sent && sent.ProducerId == ProducerId ? TransactionMark.Add(sent, MayOpen)
        : throw new KafkaException(
            KafkaError.InvalidProducerIdMapping, "the batch's producer id does not belong to the transactional id of the request");

    private static async ValueTask<TransactionalProduce> FindAsync(
        string id, ProduceRequest request, KafkaCall call, MessageBroker broker, KafkaCluster cluster)
    {
        KafkaError error = call.Admit(ClientAction.Transact, id);
        long? sent = request.TopicData is [{ PartitionData: [var first, ..] }, ..]
            ? RecordBatch.FindNumbers(first.Records ?? default)?.Numbers.ProducerId
            : null;

        // A new leader may not have applied the entry that created the producer id.
        if (error == KafkaError.None && broker.Transactions.FindProducerId(id) != sent)
        {
            error = await cluster.ConfirmAsync(call.Ended);
        }

        return new TransactionalProduce(error, broker.Transactions.FindProducerId(id), call.Version >= SecondProtocolVersion);
    }
}
