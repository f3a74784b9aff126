using Wiber.Client.Faults;
using Wiber.Node.Api.Problems;
using Wiber.Node.Raft;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>This node's copy of the <see cref="FaultRecord"/>. Nothing of it is in the log. Thread-safe.</summary>
internal sealed class FaultTable(NodeId self, TimeProvider time)
{
    public const int RulesMax = 256;

    /// <summary>Later events are dropped. A verdict needs events only to explain itself, and to notice removed messages.</summary>
    public const int EventsMax = 100_000;

    private readonly Lock _gate = new();
    private readonly List<FaultEvent> _own = [];
    private readonly HashSet<FaultEvent> _ofPeers = [];

    /// <summary>The messages that each waiting rule has seen delivered. Unlike messages and commits, the state does not count them.</summary>
    private readonly Dictionary<long, HashSet<(int Partition, long Offset)>> _delivered = [];
    private volatile FaultRecord _record = FaultRecord.Empty;

    /// <summary>Raised outside the lock when a rule was added, has fired or was released, or the faults were cleared.</summary>
    public event Action? Changed;

    public long NowUs => FaultRecord.ToUs(time.GetUtcNow());

    /// <summary>The rules, without events.</summary>
    public FaultRecord Record => _record;

    /// <summary>Whether any rule can still act. Without rules, it reads no clock.</summary>
    public bool IsArmed => _record.Rules is [.., var newest] && !newest.IsExpired(NowUs);

    public IEnumerable<FaultRule> InEffect(FaultKind kind) => _record.Rules.Where(rule => rule.Fault.Kind == kind && rule.IsInEffect(NowUs));

    /// <summary>The rules that have yet to fire at a point, the nearest first.</summary>
    public FaultRule[] FindWaiting(FaultPoint point, string topic, string? group) =>
        [.. At(point, topic, group).Where(rule => rule.IsWaiting(NowUs)).OrderBy(rule => rule.Position)];

    public IEnumerable<FaultRule> At(FaultPoint point, string topic, string? group) => _record.Rules.Where(rule =>
        rule.Fault.On == point && rule.Fault.Topic == topic && (point == FaultPoint.Message || rule.Fault.Group == group));

    /// <summary>Whether the events of a topic are recorded.</summary>
    public bool Watches(string topic) => _record.Rules.Any(rule => rule.Fault.Topic == topic);

    /// <summary>The kinds of the faults that clients may still meet, or null.</summary>
    public string[]? ListKinds()
    {
        long nowUs = NowUs;
        string[] kinds =
        [
            .. _record.Rules
                .Where(rule => rule.IsWaiting(nowUs) || rule.IsHeld(nowUs) || rule.IsInEffect(nowUs))
                .Select(rule => rule.Fault.Seed is null ? rule.Fault.Kind.ToString() : nameof(FaultKind.Random))
                .Distinct(),
        ];
        return kinds.Length > 0 ? kinds : null;
    }

    /// <exception cref="ProblemException">There would be too many rules.</exception>
    public FaultRule[] Add(IReadOnlyList<FaultRule> planned)
    {
        FaultRule[] rules;
        lock (_gate)
        {
            if (_record.Rules.Length + planned.Count > RulesMax)
            {
                throw new ProblemException(Problem.InvalidArgument($"a cluster keeps at most {RulesMax} faults; clear them first"));
            }

            long firstId = NextId();
            rules = [.. planned.Select((rule, i) => rule with { Id = firstId + i })];
            _record = _record with { Rules = [.. _record.Rules, .. rules] };
        }

        Changed?.Invoke();
        return rules;
    }

    public void Clear(DateTimeOffset since) => Merge(new FaultRecord(NextId(), since, [], []));

    public void Update(FaultRule rule) => Merge(FaultRecord.Empty with { Rules = [rule] });

    public void Merge(FaultRecord other)
    {
        bool hasChanged;
        lock (_gate)
        {
            FaultRecord before = _record;
            _record = before.Merge(other with { Events = [] });
            hasChanged = _record.ClearedUs != before.ClearedUs || !_record.Rules.SequenceEqual(before.Rules);
            if (_record.ClearedUs != before.ClearedUs)
            {
                _own.RemoveAll(each => each.TimeUs <= _record.ClearedUs);
                _ofPeers.RemoveWhere(each => each.TimeUs <= _record.ClearedUs);
                _delivered.Clear();
            }

            foreach (FaultEvent each in other.Events.Where(each => each.TimeUs > _record.ClearedUs))
            {
                Keep(each, _ofPeers);
            }
        }

        if (hasChanged)
        {
            Changed?.Invoke();
        }
    }

    /// <summary>Records an event of this node, if a rule names its topic.</summary>
    public void Note(FaultEvent each)
    {
        if (Watches(each.Topic))
        {
            lock (_gate)
            {
                Keep(each with { TimeUs = NowUs, Node = self.Value }, _own);
            }
        }
    }

    /// <summary>Returns the index of the message at which a waiting rule fires, or -1 if the messages do not reach it.</summary>
    public int FindDelivery(FaultRule rule, IReadOnlyList<(int Partition, long Offset)> messages)
    {
        lock (_gate)
        {
            HashSet<(int, long)> seen = _delivered.GetValueOrDefault(rule.Id) ?? [];
            long missing = rule.Position - seen.Count;
            for (int i = 0; i < messages.Count; i++)
            {
                if (!seen.Contains(messages[i]) && --missing <= 0)
                {
                    return i;
                }
            }

            return -1;
        }
    }

    public FaultRecord ReadAll()
    {
        lock (_gate)
        {
            return _record with { Events = [.. _own, .. _ofPeers] };
        }
    }

    /// <summary>Returns the rules, and some of this node's own events after those that a peer has.</summary>
    public FaultRecord ReadOwn(long clearedUs, int skipped, int count)
    {
        lock (_gate)
        {
            return _record with { Events = [.. _own.Skip(clearedUs == _record.ClearedUs ? skipped : 0).Take(count)] };
        }
    }

    /// <summary>Ids order additions and clearings, even if the clock of another host is ahead.</summary>
    private long NextId() => Math.Max(NowUs, Math.Max(_record.ClearedUs, _record.Rules.LastOrDefault()?.Id ?? 0) + 1);

    private void Keep(FaultEvent each, ICollection<FaultEvent> events)
    {
        if (_own.Count + _ofPeers.Count < EventsMax)
        {
            events.Add(each);
        }

        foreach (FaultRule rule in each.Kind == FaultEventKind.Delivered ? FindWaiting(FaultPoint.Delivery, each.Topic, each.Group) : [])
        {
            _delivered.TryAdd(rule.Id, []);
            _delivered[rule.Id].UnionWith(Enumerable.Range(0, (int)each.Count).Select(i => (each.Partition, each.Offset + i)));
        }
    }
}
