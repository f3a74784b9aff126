using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>Predicts owners and quotas. It learns which resources exist from the first node that applies an entry.</summary>
internal sealed class OwnerModel(ModelTopics topics, TransactionModel transactions)
{
    private readonly Dictionary<OwnerKey, Timeline<OwnerRow?>> _rows = [];

    public static IReadOnlyList<string> Owners { get; } = ["shop", "billing"];

    public Expectation Apply(LogIndex index, OwnerCommand command)
    {
        if (command is ClaimResource claim)
        {
            var key = new OwnerKey(claim.Resource, IsQuota: false, claim.Name);
            if (RowOf(key).Current is not { } current || claim.Kind == ClaimKind.Transfer
                || (current.Value == (long)ClaimKind.Provisional && claim.Kind != ClaimKind.Provisional)
                || (current.Value is (long)ClaimKind.Creation or (long)ClaimKind.FirstUse && claim.Kind == ClaimKind.Handover))
            {
                RowOf(key).Set(index, new OwnerRow(key, claim.Owner, (long)claim.Kind));
            }
        }
        else if (command is SetQuotas change)
        {
            foreach ((OwnedResource resource, long? max) in change.Quotas)
            {
                var key = new OwnerKey(resource, IsQuota: true, change.Owner);
                RowOf(key).Set(index, max is null ? null : new OwnerRow(key, change.Owner, max.Value));
            }
        }
        else
        {
            foreach (OwnerKey key in ListOwned(command.Owner, OwnedResource.TransactionalIds, index))
            {
                transactions.Remove(index, key.Name);
                RowOf(key).Set(index, null);
            }
        }

        return new Expectation(ApplyStatus.Advanced);
    }

    /// <summary>A commit can create a group, so the owner of the transactional id claims it provisionally.</summary>
    public void NoteCommit(LogIndex index, string transactionalId, string group)
    {
        if (RowOf(new OwnerKey(OwnedResource.TransactionalIds, IsQuota: false, transactionalId)).Current?.Owner is { } owner)
        {
            Apply(index, new ClaimResource(owner, OwnedResource.Groups, group, ClaimKind.Provisional));
        }
    }

    /// <summary>A resource that does not exist after an entry has no owner.</summary>
    public void Follow(LogIndex index, MessageBroker broker)
    {
        foreach ((OwnerKey key, Timeline<OwnerRow?> row) in _rows)
        {
            if (!key.IsQuota && row.Current is not null && !broker.Contains(key.Resource, key.Name))
            {
                row.Set(index, null);
            }
        }
    }

    public void CheckState(string node, MessageBroker broker)
    {
        LogIndex at = broker.AppliedIndex;
        foreach ((OwnerKey key, Timeline<OwnerRow?> row) in _rows)
        {
            bool isEqual = key.IsQuota
                ? broker.Owners.FindQuota(key.Name, key.Resource) == row.At(at)?.Value
                : broker.Owners.Find(key.Resource, key.Name) == row.At(at);
            Check.That(isEqual, $"{node} has the wrong owner or quota for {key} after entry {at}");
        }

        foreach (string owner in Owners)
        {
            foreach (OwnedResource resource in OwnedResources.All)
            {
                Check.That(
                    broker.Owners.List(owner, resource).Length == ListOwned(owner, resource, at).Length,
                    $"{node} charges unclaimed {resource} to {owner} after entry {at}");
            }

            long expected = ListOwned(owner, OwnedResource.Topics, at).Sum(each => topics.FindAt(each.Name, at)!.PartitionCountAt(at));
            long charged = broker.Owners.Count(owner, OwnedResource.Partitions);
            Check.That(charged == expected, $"{node} charges {charged} partitions to {owner} after entry {at}, not {expected}");
        }
    }

    private OwnerKey[] ListOwned(string owner, OwnedResource resource, LogIndex at) =>
        [.. _rows.Keys.Where(key => !key.IsQuota && key.Resource == resource && _rows[key].At(at)?.Owner == owner)];

    private Timeline<OwnerRow?> RowOf(OwnerKey key) =>
        _rows.TryGetValue(key, out Timeline<OwnerRow?>? row) ? row : _rows[key] = new(null);
}
