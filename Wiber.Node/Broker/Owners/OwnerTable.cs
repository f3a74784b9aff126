using System.Collections.Concurrent;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.Owners;

/// <summary>
/// The owners of topics, groups and transactional ids, and their quotas. An owner is the name of a token, so both outlast a
/// rotation of the secret. The applying thread changes the table, and any thread reads it.
/// </summary>
internal sealed class OwnerTable
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<OwnerKey, OwnerRow> _rows = new();
    private readonly Dictionary<(string Owner, OwnedResource Resource), HashSet<string>> _names = [];
    private readonly Dictionary<string, long> _partitions = [];
    private readonly HashSet<OwnerRow> _quotas = [];
    private readonly HashSet<OwnerKey> _changed = [];
    private readonly TopicTable _topics;

    public OwnerTable(TopicTable topics, IEnumerable<OwnerRow> rows)
    {
        _topics = topics;
        foreach (OwnerRow row in rows)
        {
            Put(row);
        }

        _changed.Clear();
    }

    /// <summary>The sum of the hashes of all rows. For the applying thread.</summary>
    public long Hash { get; private set; }

    public OwnerRow? Find(OwnedResource resource, string name) =>
        _rows.TryGetValue(new OwnerKey(resource, IsQuota: false, name), out OwnerRow? row) ? row : null;

    public long? FindQuota(string owner, OwnedResource resource) =>
        _rows.TryGetValue(new OwnerKey(resource, IsQuota: true, owner), out OwnerRow? row) ? row.Value : null;

    /// <summary>Counts the topics, partitions, groups or transactional ids of an owner.</summary>
    public long Count(string owner, OwnedResource resource)
    {
        lock (_gate)
        {
            return resource == OwnedResource.Partitions
                ? _partitions.GetValueOrDefault(owner)
                : _names.GetValueOrDefault((owner, resource))?.Count ?? 0;
        }
    }

    /// <summary>The names of an owner's topics, groups or transactional ids, in no particular order.</summary>
    public string[] List(string owner, OwnedResource resource)
    {
        lock (_gate)
        {
            return _names.TryGetValue((owner, resource), out HashSet<string>? names) ? [.. names] : [];
        }
    }

    public OwnerRow[] ListQuotas()
    {
        lock (_gate)
        {
            return [.. _quotas];
        }
    }

    public string[] ListOwners()
    {
        lock (_gate)
        {
            return [.. _names.Keys.Select(key => key.Owner).Union(_quotas.Select(row => row.Key.Name))];
        }
    }

    /// <summary>Records the owner of an existing resource, unless its current owner has precedence.</summary>
    public void Claim(ClaimResource claim)
    {
        if (claim.Replaces(Find(claim.Resource, claim.Name)))
        {
            Put(new OwnerRow(new OwnerKey(claim.Resource, IsQuota: false, claim.Name), claim.Owner, (long)claim.Kind));
        }
    }

    /// <summary>Removes the owner of a resource. A topic must still exist.</summary>
    public void Forget(OwnedResource resource, string name)
    {
        if (Find(resource, name) is { } row)
        {
            Put(row with { Owner = null });
        }
    }

    public void SetQuota(string owner, OwnedResource resource, long? max) =>
        Put(new OwnerRow(new OwnerKey(resource, IsQuota: true, owner), max is null ? null : owner, max ?? 0));

    public void AddPartitions(string topic, int count)
    {
        lock (_gate)
        {
            if (Find(OwnedResource.Topics, topic)?.Owner is { } owner)
            {
                _partitions[owner] += count;
            }
        }
    }

    /// <summary>Returns the rows that changed since the last call.</summary>
    public OwnerRow[] Freeze()
    {
        OwnerRow[] rows = [.. _changed.Select(key => _rows.TryGetValue(key, out OwnerRow? row) ? row : new(key, null, 0))];
        _changed.Clear();
        return rows;
    }

    private void Put(OwnerRow row)
    {
        lock (_gate)
        {
            _changed.Add(row.Key);
            if (_rows.TryGetValue(row.Key, out OwnerRow? old))
            {
                Tally(old, -1);
            }

            if (row.Owner is null)
            {
                _rows.TryRemove(row.Key, out _);
                return;
            }

            _rows[row.Key] = row;
            Tally(row, 1);
        }
    }

    private void Tally(OwnerRow row, int sign)
    {
        (OwnedResource resource, bool isQuota, string name) = row.Key;
        string owner = row.Owner!;
        Hash = unchecked(Hash + (sign * DigestHash.Of((long)resource, isQuota ? 1 : 0, row.Value).Add(name).Add(owner).Value));
        if (isQuota)
        {
            _ = sign > 0 ? _quotas.Add(row) : _quotas.Remove(row);
            return;
        }

        if (resource == OwnedResource.Topics)
        {
            _partitions[owner] = _partitions.GetValueOrDefault(owner) + (sign * (_topics.Find(name)?.Partitions.Count ?? 0));
        }

        if (!_names.TryGetValue((owner, resource), out HashSet<string>? names))
        {
            _names[(owner, resource)] = names = [];
        }

        _ = sign > 0 ? names.Add(name) : names.Remove(name);
        if (names.Count == 0)
        {
            _names.Remove((owner, resource));
        }
    }
}
