using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Quotas;

/// <summary>Two teams use and free resources while their quotas change. A model predicts each decision of the admission step.</summary>
internal sealed class AdmissionDrill(QuotaDrill drill)
{
    /// <summary>Stored bytes are modeled in values. Half a value exceeds the overhead of all messages together.</summary>
    private const int ValueBytes = 4_000;

    private const int TicksPerStep = 10;

    private static readonly OwnedResource[] Limited =
        [OwnedResource.Topics, OwnedResource.Partitions, OwnedResource.Groups, OwnedResource.GroupMembers, OwnedResource.StoredBytes];

    private readonly AdmittingLeader _leader = new(() => drill.NowMs);
    private readonly Team[] _teams = [new("shop"), new("billing")];
    private int _topics;

    private Random Random => drill.Random;

    public void Run(int ticks)
    {
        foreach (Team team in _teams)
        {
            Propose(team, new CreateTopic(team.Name, TopicConfig.Default with { Compaction = CompactionConfig.Default }), fits: true);
        }

        Action<Team>[] steps = [SetQuota, Create, Grow, Delete, Delete, Join, Leave, Write, Write];
        for (int i = 0; i < ticks / TicksPerStep; i++)
        {
            Pick(steps)(Pick(_teams));
            drill.Pass(TicksPerStep * 10);
        }
    }

    private T Pick<T>(IReadOnlyCollection<T> items) => items.ElementAt(Random.Next(items.Count));

    private void SetQuota(Team team)
    {
        OwnedResource resource = Pick(Limited);
        long? max = team.Quotas[resource] = Random.Next(8) == 0 ? null : Random.Next(resource == OwnedResource.Partitions ? 25 : 6);
        _leader.Commit(
            new SetQuotas(team.Name, [(resource, resource == OwnedResource.StoredBytes ? (max * ValueBytes) + (ValueBytes / 2) : max)]));
    }

    /// <summary>Several creations are in flight together, and an election loses some.</summary>
    private void Create(Team team)
    {
        var inFlight = new List<(CreateTopic, ClaimResource?)>();
        for (int i = Random.Next(3); i >= 0; i--)
        {
            int partitions = Random.Next(1, 5);
            var create = new CreateTopic($"{team.Name}{++_topics}", TopicConfig.Default with { Partitions = partitions });
            if (Admit(team, create, team.Fits(OwnedResource.Topics, 1) && team.Fits(OwnedResource.Partitions, partitions), out var claim))
            {
                team.Topics[create.Name] = partitions;
                inFlight.Add((create, claim));
                _leader.Admission.Quotas.Release(drill.Mutant == Mutant.ReservationsForgotten ? claim : null);
            }
        }

        foreach ((CreateTopic create, ClaimResource? claim) in inFlight)
        {
            if (Random.Next(5) > 0)
            {
                Commit(create, claim);
            }
            else
            {
                team.Topics.Remove(create.Name);
                _leader.Admission.Quotas.Release(claim);
            }
        }
    }

    private void Grow(Team team)
    {
        if (team.Topics.Count == 0)
        {
            return;
        }

        (string topic, int partitions) = Pick(team.Topics);
        int added = Random.Next(1, 7);
        AlterTopic counted = Add(drill.Mutant == Mutant.AddedPartitionsCountAsOne ? 1 : added);
        if (Admit(team, counted, team.Fits(OwnedResource.Partitions, added), out ClaimResource? claim))
        {
            Commit(Add(added), claim);
            team.Topics[topic] += added;
        }

        AlterTopic Add(int count) => new(topic, TopicConfig.Default with { Partitions = partitions + count });
    }

    private void Delete(Team team)
    {
        if (team.Topics.Count > 1)
        {
            string topic = Pick(team.Topics).Key;
            Propose(team, new DeleteTopic(topic), fits: true);
            team.Topics.Remove(topic);
        }
    }

    private void Join(Team team)
    {
        (string group, string member) = ($"{team.Name}{Random.Next(4)}", $"m{Random.Next(3)}");
        bool fits = team.Members.ContainsKey((group, member))
            || (team.Fits(OwnedResource.GroupMembers, 1)
                && (team.Members.Keys.Any(each => each.Group == group) || team.Fits(OwnedResource.Groups, 1)));
        if (Propose(team, new JoinGroup(group, member, "", 60_000, [team.Name]), fits) is { } joined)
        {
            team.Members[(group, member)] = joined.Group!.JoinedAt;
        }
    }

    private void Leave(Team team)
    {
        if (team.Members.Count > 0 && Random.Next(2) == 0)
        {
            ((string group, string member), LogIndex joinedAt) = Pick(team.Members);
            Propose(team, new LeaveGroup(group, member, joinedAt, LeaveReason.Left), fits: true);
            team.Members.Remove((group, member));
        }
    }

    /// <summary>Overwrites or deletes a key. Compaction never runs.</summary>
    private void Write(Team team)
    {
        string key = $"k{Random.Next(6)}";
        bool deletes = team.Keys.Contains(key) && Random.Next(2) == 0;
        var writer = new MessageBatchWriter(LogRecordHeader.Bytes);
        writer.Begin(team.Name, 0, 0, 0);
        writer.TryAdd(new MessageContent { Key = key, Payload = deletes ? null : new string('x', ValueBytes), TakesBytes = deletes }, out _);
        var batch = EncodedBatch.Seal(writer, ValueBytes);
        if (Decide(
            team,
            deletes ? "tombstone" : "value",
            deletes || team.Fits(OwnedResource.StoredBytes, 1),
            () => _leader.Commit(AdmittedBatch.Admit(_leader.Admission, team.Caller, new WritePart(_leader.Broker.FindTopic(team.Name)!, batch)).Proposal)))
        {
            _ = deletes ? team.Keys.Remove(key) : team.Keys.Add(key);
        }
    }

    private ApplyOutcome? Propose(Team team, BrokerCommand command, bool fits) =>
        Admit(team, command, fits, out ClaimResource? claim) ? Commit(command, claim) : null;

    private ApplyOutcome Commit(BrokerCommand command, ClaimResource? claim)
    {
        ApplyOutcome outcome = _leader.Commit(command);
        if (claim is not null)
        {
            _leader.Commit(claim);
            _leader.Admission.Quotas.Release(claim);
        }

        return outcome;
    }

    private bool Admit(Team team, BrokerCommand command, bool fits, out ClaimResource? claim)
    {
        ClaimResource? reserved = null;
        bool isAdmitted = Decide(team, command.GetType().Name, fits, () =>
        {
            _leader.Admission.RequireCommand(team.Caller, command);
            reserved = _leader.Admission.Quotas.Reserve(team.Caller, command);
        });
        claim = reserved;
        return isAdmitted;
    }

    private bool Decide(Team team, string request, bool fits, Action admit)
    {
        drill.Trace.Mix(fits ? 1UL : 0);
        drill.Trace.Line("", $"{team.Name} sends {request} with quotas {string.Join(' ', team.Quotas)}");
        drill.Tally.Add($"{request} {(fits ? "admitted" : "rejected")}");
        try
        {
            admit();
            Check.That(fits, $"{request} of {team.Name} was admitted over its quota");
        }
        catch (ProblemException error)
        {
            Check.That(!fits && error.Problem.Code == WiberErrorCodes.QuotaExceeded, $"{request} of {team.Name} was rejected: {error.Message}");
        }

        return fits;
    }

    /// <summary>The model of a team. Besides <see cref="Topics"/>, it has a compacted topic with its name.</summary>
    private sealed class Team(string name)
    {
        public string Name { get; } = name;

        public Caller Caller { get; } = new() { Grant = new Grant(new TokenEntry(name, ApiRole.Admin, default)) };

        public Dictionary<OwnedResource, long?> Quotas { get; } = [];

        public OrderedDictionary<string, int> Topics { get; } = [];

        public OrderedDictionary<(string Group, string Member), LogIndex> Members { get; } = [];

        public HashSet<string> Keys { get; } = [];

        public bool Fits(OwnedResource resource, int added) => Count(resource) + added <= (Quotas.GetValueOrDefault(resource) ?? int.MaxValue);

        private int Count(OwnedResource resource) => resource switch
        {
            OwnedResource.Topics => Topics.Count + 1,
            OwnedResource.Partitions => Topics.Values.Sum() + 1,
            OwnedResource.Groups => Members.Keys.DistinctBy(each => each.Group).Count(),
            OwnedResource.GroupMembers => Members.Count,
            _ => Keys.Count,
        };
    }
}
