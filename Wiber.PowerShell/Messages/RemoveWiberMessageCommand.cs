using System.Management.Automation;
using Wiber.Admin.Text;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Deletes individual messages.</summary>
/// <remarks>
/// Returns when the deletions are committed. After that, no node returns the messages. The offsets of other messages do not change, and the ID
/// of a deleted message is still used for deduplication. Piped messages are deleted in batches, or one at a time if errors stop the
/// pipeline.
/// </remarks>
/// <example>
/// <code>Remove-WiberMessage chat -Partition 0 -Offset 0 -Confirm:$false</code>
/// Deletes the first message.
/// </example>
/// <example>
/// <code>Get-WiberMessage chat -Sender mallory | Remove-WiberMessage -WhatIf</code>
/// Shows which messages would be deleted.
/// </example>
[Cmdlet(VerbsCommon.Remove, "WiberMessage", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
public sealed class RemoveWiberMessageCommand : ClusterCommand
{
    private readonly RecreatedTopicCheck _check = new();
    private readonly HashSet<(WiberClient Client, string Topic)> _unpartitioned = [];
    private BatchedWork<Deletion>? _deletions;

    /// <summary>Specifies the topic.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string Topic { get; set; } = "";

    /// <summary>Specifies the offset of the message in its partition.</summary>
    [Parameter(Mandatory = true, Position = 1, ValueFromPipelineByPropertyName = true)]
    [ValidateRange(0, long.MaxValue)]
    [NotBlank]
    public long Offset { get; set; }

    /// <summary>Specifies the partition. It is required if the topic has several.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int? Partition { get; set; }

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override bool PoolsConnections => true;

    internal override void Begin() => _deletions = new BatchedWork<Deletion>(this, DeleteAsync);

    internal override void ProcessInput() => Guard($"{Topic}[{Partition ?? 0}]@{Offset}", () =>
    {
        ClusterConnection connection = Connect();
        if (Partition is null && !_unpartitioned.Contains((connection.Client, Topic)))
        {
            Await(token => connection.Client.ResolvePartitionAsync(Topic, partition: null, "-Partition", token));
            _unpartitioned.Add((connection.Client, Topic));
        }

        var deletion = new Deletion(connection.Client, Topic, Partition ?? 0, Offset);
        _check.Run(this, Topic, deletion.Partition, Offset);
        if (ShouldProcess($"message {deletion}, cluster of {connection.ConfigOrAddresses}", "Delete"))
        {
            _deletions!.Add(deletion);
        }
    });

    internal override void End() => _deletions!.Complete();

    internal override void DisposeConnections()
    {
        _deletions?.Dispose();
        base.DisposeConnections();
    }

    private Task DeleteAsync(List<Deletion> batch, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        batch,
        new ParallelOptions { MaxDegreeOfParallelism = WiberClient.DeletionsMax, CancellationToken = cancellationToken },
        async (each, token) =>
        {
            try
            {
                await each.Client.DeleteMessageAsync(each.Topic, each.Partition, each.Offset, token).ConfigureAwait(false);
            }
            catch (Exception error) when (SendLane.IsRefusal(error))
            {
                _deletions!.Fail(each, error);
            }
        });

    private sealed record Deletion(WiberClient Client, string Topic, int Partition, long Offset)
    {
        public override string ToString() => $"{Topic}[{Partition}]@{Offset}";
    }
}
