using System.Globalization;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Lists the open transactions, the oldest first.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public async Task<IReadOnlyList<OpenTransaction>> GetOpenTransactionsAsync(CancellationToken cancellationToken = default)
    {
        byte[] body = await _sender.SendAsync(Get("/v1/transactions", TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        return Read(body, WiberJsonContext.Default.OpenTransactionList).Transactions;
    }

    /// <summary>Aborts the open transaction of a transactional ID, and fences its producer.</summary>
    /// <param name="transactionalId">The producer's transactional ID.</param>
    /// <param name="number">The <see cref="OpenTransaction.Number"/> of the transaction, or null for whichever is open.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">
    /// The transaction is not open (<c>unknown_transaction</c>), or the request was rejected or was not confirmed in time.
    /// </exception>
    public async Task AbortTransactionAsync(
        string transactionalId, long? number = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(transactionalId);
        OpenTransaction open = (await GetOpenTransactionsAsync(cancellationToken).ConfigureAwait(false))
            .FirstOrDefault(each => each.TransactionalId == transactionalId && (number ?? each.Number) == each.Number)
            ?? throw new WiberApiException(
                WiberErrorCodes.UnknownTransaction,
                404,
                $"transactional id \"{transactionalId}\" has no such open transaction; it may have been committed or aborted");

        // If a resend finds the transaction ended, it may have been committed, so that is not reported as success.
        string path = string.Create(CultureInfo.InvariantCulture, $"/v1/transactions/{open.Number}");
        await _sender.SendAsync(Change(HttpMethod.Delete, path, default), cancellationToken).ConfigureAwait(false);
    }
}
