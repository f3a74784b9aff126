using System.Globalization;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;

namespace Wiber.Node.Api.Transactions;

/// <summary>
/// <c>GET /v1/transactions</c> lists the open transactions, and <c>DELETE /v1/transactions/{number}</c> aborts one. A number names
/// one transaction, so a repeated request cannot abort the producer's next one.
/// </summary>
internal sealed class TransactionsEndpoint(MessageBroker broker, Leadership leadership, LogProposer proposer, ReadGate gate)
{
    public async Task HandleListAsync(HttpContext context)
    {
        var caller = Caller.Of(context.Request);
        leadership.Require(context.Request);
        await gate.ConfirmAsync(context.RequestAborted);
        var list = new OpenTransactionList { Transactions = [.. FindVisible(caller).Select(each => ToDocument(each, caller))] };
        await context.Response.WriteAsJsonAsync(
            list, WiberJsonContext.Default.OpenTransactionList, cancellationToken: context.RequestAborted);
    }

    public async Task HandleAbortAsync(HttpContext context)
    {
        string text = context.Request.RouteValues["number"] as string ?? "";
        if (!ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number))
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"\"{text}\" is not a transaction number; GET /v1/transactions lists the open transactions and their numbers"));
        }

        leadership.Require(context.Request);
        await gate.ConfirmAsync(context.RequestAborted);
        TransactionDescription? open = FindVisible(Caller.Of(context.Request)).FirstOrDefault(each => each.BeganAt.Value == number);
        if (open is null
            || (await proposer.ProposeAsync(new AbortTransaction(open.Id, open.BeganAt), context.Request)).Transaction!.Status
                != TransactionStatus.Done)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status404NotFound,
                WiberErrorCodes.UnknownTransaction,
                $"transaction {number} is not open; it may have been committed or aborted"));
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private IEnumerable<TransactionDescription> FindVisible(Caller caller) =>
        broker.Transactions.DescribeOpen().Where(each => caller.May(ClientAction.DescribeTransaction, each.Id));

    private OpenTransaction ToDocument(TransactionDescription open, Caller caller) => new()
    {
        TransactionalId = open.Id,
        Number = (long)open.BeganAt.Value,
        Started = DateTimeOffset.UnixEpoch.AddTicks(broker.Rewinds.ToCluster(open.BeganUs) * TimeSpan.TicksPerMicrosecond),
        TimeoutMs = open.TimeoutMs,
        Partitions =
        [
            .. from each in open.Partitions
               let topic = broker.FindTopicName(each.Partition.Topic)
               where topic is not null && caller.May(ClientAction.DescribeTopic, topic)
               select new TransactionPartition { Topic = topic, Partition = each.Partition.Partition, FirstOffset = each.FirstOffset },
        ],
        Groups = [.. open.Groups.Where(name => caller.May(ClientAction.DescribeGroup, name))],
    };
}
