using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Transactions;

namespace Wiber.Node.Api.Kafka;

/// <summary>Gives producers the ids under which they number what they send, so that a batch sent twice is stored once.</summary>
internal sealed class ProducerIdHandler(ProducerIds ids, TransactionHandler transactions)
{
    public async ValueTask<InitProducerIdResponse> AnswerAsync(InitProducerIdRequest request, KafkaCall call)
    {
        if (request.TransactionalId is not null)
        {
            return await transactions.InitAsync(request, call);
        }

        if (call.Admit(resource: null) != KafkaError.None)
        {
            return Refuse(KafkaError.ClusterAuthorizationFailed);
        }

        return await ids.TryNextAsync(call.Ended) is { } id
            ? new InitProducerIdResponse { ProducerId = id, ProducerEpoch = 0 }
            : Refuse(KafkaError.CoordinatorLoadInProgress);
    }

    private static InitProducerIdResponse Refuse(KafkaError error) => new() { ErrorCode = (short)error, ProducerEpoch = -1 };
}
