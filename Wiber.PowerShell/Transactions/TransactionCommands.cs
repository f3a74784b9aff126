using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Transactions;

/// <summary>Gets the open transactions, the oldest first.</summary>
/// <remarks>Readers of a partition stop at the first message of its oldest open transaction.</remarks>
/// <example>
/// <code>Get-WiberTransaction</code>
/// Lists the open transactions.
/// </example>
/// <example>
/// <code>Get-WiberTransaction | Format-List</code>
/// Shows all properties of each open transaction.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberTransaction")]
[OutputType(typeof(WiberTransaction))]
public sealed class GetWiberTransactionCommand : ClusterCommand
{
    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (OpenTransaction open in Await(connection.Client.GetOpenTransactionsAsync))
        {
            WriteObject(new WiberTransaction(open, connection.ConfigOrAddresses));
        }
    }
}

/// <summary>Aborts an open transaction.</summary>
/// <remarks>The transaction's messages and offsets are discarded, and its producer is fenced.</remarks>
/// <example>
/// <code>Get-WiberTransaction | Where-Object Age -gt '0:05' | Stop-WiberTransaction -WhatIf</code>
/// Shows which transactions older than five minutes would be aborted.
/// </example>
/// <example>
/// <code>Stop-WiberTransaction billing-1 -WhatIf</code>
/// Shows what would be aborted for the transactional ID billing-1.
/// </example>
[Cmdlet(VerbsLifecycle.Stop, "WiberTransaction", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
public sealed class StopWiberTransactionCommand : ClusterCommand
{
    /// <summary>Specifies the producer's transactional ID.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string TransactionalId { get; set; } = "";

    /// <summary>Specifies the transaction's number, so that a later one is not aborted. Default: the open transaction.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [NotBlank]
    public long? Number { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        Guard(TransactionalId, () =>
        {
            if (ShouldProcess($"transaction of {TransactionalId}, cluster of {connection.ConfigOrAddresses}", "Abort"))
            {
                Await(token => connection.Client.AbortTransactionAsync(TransactionalId, Number, token));
            }
        });
    }
}

/// <summary>An open transaction.</summary>
public sealed class WiberTransaction
{
    private readonly OpenTransaction _open;

    internal WiberTransaction(OpenTransaction open, string config)
    {
        _open = open;
        Config = config;
        Age = DateTimeOffset.UtcNow - open.Started;
    }

    /// <summary>The producer's transactional ID.</summary>
    public string TransactionalId => _open.TransactionalId;

    /// <summary>The number that identifies this transaction.</summary>
    public long Number => _open.Number;

    /// <summary>How long it had been open when it was listed.</summary>
    public TimeSpan Age { get; }

    /// <summary>The age at which the leader aborts it.</summary>
    public TimeSpan Timeout => TimeSpan.FromMilliseconds(_open.TimeoutMs);

    /// <summary>The partitions that it writes to, each with the offset of its first message.</summary>
    public IReadOnlyList<TransactionPartition> Partitions => _open.Partitions;

    /// <summary>The consumer groups whose offsets it commits.</summary>
    public IReadOnlyList<string> Groups => _open.Groups;

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; }
}
