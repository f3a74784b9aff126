using System.Collections.Concurrent;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Quotas;

/// <summary>The part of <see cref="AdmissionControl"/> that charges resources to their owners and enforces quotas.</summary>
internal sealed class QuotaControl(
    MessageBroker broker, ConnectedClients clients, DelayedWork delayed, ClaimRules claims, QuotaClocks clocks)
{
    /// <summary>How long a Kafka group that never completes its first rebalance counts against a quota.</summary>
    private const int ReservationMs = 60_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(OwnedResource Resource, string Name), Reservation> _reserved = [];
    private readonly ConcurrentDictionary<(string Owner, OwnedResource Resource), long> _rejections = new();
    private long _nextSweepMs;

    public ConnectedClients Clients => clients;

    public OwnerUsage Usage { get; } = new(broker, clients, delayed, clocks);

    public long CountRejections(string owner, OwnedResource resource) =>
        _rejections.TryGetValue((owner, resource), out long count) ? count : 0;

    /// <summary>Charges a connection to a token. An admin has no connection quota, so that it can always connect.</summary>
    /// <returns>The reason to reject the connection, or null.</returns>
    public Problem? ChargeConnection(ClientRecord client, Grant grant)
    {
        if (client.Reserved is { } reserved)
        {
            reserved.IsAdmin = Authorization.IsAdmin(grant);
            if (!reserved.IsAdmin)
            {
                return AccessProblems.NodeFull();
            }
        }

        if (client.Owner == grant.Name)
        {
            return null;
        }

        long max = (Authorization.IsAdmin(grant) ? null : broker.Owners.FindQuota(grant.Name, OwnedResource.Connections))
            ?? long.MaxValue;
        return clients.TryCharge(client, grant.Name, max) ? null : Reject(grant, grant.Name, OwnedResource.Connections, max);
    }

    /// <summary>Checks a batch against the rate of its sender and the quotas of its topic's owner.</summary>
    /// <exception cref="ProblemException">A quota is exceeded.</exception>
    public BatchCharge Admit(in Caller caller, Grant grant, in BatchDestination destination, in EncodedBatch batch)
    {
        string topic = destination.DelayedFor ?? destination.Topic;
        ClaimResource? claim = claims.FindForPublish(grant, topic);
        if (caller.MayUseReserve)
        {
            // A consumer that cannot dead-letter a message would stop, and could never work off its backlog.
            return new BatchCharge(null, default, claim);
        }

        PublishMeter meter = Usage.MeterOf(grant.Name);
        MessageBatchReader.TryOpen(batch.Body, out MessageBatchReader messages, out _);
        RateKey producer = caller.ThrottledAs
            ?? new RateKey(messages.ProducerId == 0 ? caller.Request?.HttpContext.Connection.RemoteIpAddress : null, messages.ProducerId);
        if (caller.ThrottledAs is null && meter.FindDelayMs(producer, batch.Proposal.BodyBytes) is > 0 and var delayMs
            && meter.Quota is { } rate)
        {
            Problem problem = Reject(grant, grant.Name, OwnedResource.PublishRate, rate);
            throw new ProblemException(problem with { RetryAfterSeconds = ((delayMs - 1) / 1_000) + 1 });
        }

        string owner = PayerOf(grant, topic, claim);
        bool isExempt = caller.StoresRecords || topic == ReplyAddress.RepliesTopic
            || (destination.RequiresKeys && IsDeletion(owner, messages));
        Require(grant, owner, OwnedResource.StoredBytes, isExempt ? 0 : batch.Proposal.Record.Length);
        long? ownersMax = broker.Owners.FindQuota(owner, OwnedResource.DelayedMessages);
        if ((ownersMax ?? broker.Owners.FindQuota(grant.Name, OwnedResource.DelayedMessages)) is not null
            && DelayedWork.CountIn(destination.Topic, batch.Body, clocks.Timestamp()) is > 0 and int count)
        {
            // If no owner's quota covers the target, its messages count as the sender's, which could otherwise evade its quota.
            bool isCovered = broker.Owners.Find(OwnedResource.Topics, topic)?.Owner == owner && ownersMax is not null;
            long uncovered = isCovered ? 0 : delayed.Count(topic);
            Require(grant, isCovered ? owner : grant.Name, OwnedResource.DelayedMessages, uncovered + count);
        }

        return new BatchCharge(meter, producer, claim);
    }

    /// <summary>The stored bytes of the owner that would pay for a token's batch, or null if that owner has no quota.</summary>
    public (long Used, long Max)? FindStoredBytes(Grant grant, string topic) =>
        PayerOf(grant, topic, claims.FindForPublish(grant, topic)) is var owner
        && broker.Owners.FindQuota(owner, OwnedResource.StoredBytes) is { } max
            ? (Usage.Measure(owner, OwnedResource.StoredBytes), max)
            : null;

    /// <summary>Whether the owner of a topic has used up its stored bytes, so that schedules must wait.</summary>
    public bool IsFull(string topic) =>
        broker.Owners.Find(OwnedResource.Topics, topic)?.Owner is { } owner
        && broker.Owners.FindQuota(owner, OwnedResource.StoredBytes) is { } max
        && Usage.Measure(owner, OwnedResource.StoredBytes) >= max;

    /// <summary>Checks that a group's owner may have one more member.</summary>
    /// <param name="grant">The token that joins.</param>
    /// <param name="group">The group.</param>
    /// <param name="unlogged">The members that only the coordinator knows yet. It is enumerated only if there is a quota.</param>
    /// <exception cref="ProblemException">The quota is exceeded.</exception>
    public void RequireMember(Grant grant, string group, IEnumerable<(string Group, int Count)> unlogged)
    {
        string owner = claims.Find(grant, OwnedResource.Groups, group)?.Owner ?? FindGroupOwner(group) ?? grant.Name;
        if (broker.Owners.FindQuota(owner, OwnedResource.GroupMembers) is not null)
        {
            int joining = unlogged.Where(each => FindGroupOwner(each.Group) == owner).Sum(each => each.Count);
            Require(grant, owner, OwnedResource.GroupMembers, joining + 1);
        }
    }

    /// <summary>Checks a command against the quotas, and reserves what it creates until <see cref="Release"/>.</summary>
    /// <returns>The claim to append after the command, or null.</returns>
    /// <exception cref="ProblemException">A quota is exceeded.</exception>
    public ClaimResource? Reserve(in Caller caller, BrokerCommand command)
    {
        if (caller.Grant is not { } grant)
        {
            return caller.IsCluster && command is GroupCommand coordinated ? FindReserved(coordinated.Group) : null;
        }

        switch (command)
        {
            case CreateTopic create:
                return broker.Contains(OwnedResource.Topics, create.Name)
                    ? null
                    : Reserve(grant, claims.Find(grant, OwnedResource.Topics, create.Name, ClaimKind.Creation), create.Config.Partitions);
            case AlterTopic alter when broker.FindConfig(alter.Name) is { } config && alter.Config.Partitions > config.Partitions:
                ClaimResource? claim = claims.Find(grant, OwnedResource.Topics, alter.Name);
                Require(grant, PayerOf(grant, alter.Name, claim), OwnedResource.Partitions, alter.Config.Partitions - config.Partitions);
                return claim;
            case GroupCommand group when AddsMember(group):
                RequireMember(grant, group.Group, []);
                return ReserveGroup(grant, group.Group);
            case GroupCommand group when ClusterLimits.MayCreateGroup(group):
                return ReserveGroup(grant, group.Group);
            case StageOffsets stage:
                return ReserveGroup(grant, stage.Commit.Group);
            case InitTransactions init:
                return Reserve(grant, claims.Find(grant, init.Id, init.Producer), partitions: 0);
            case EndTransaction end when end.Producer != ProducerEpoch.None:
                return claims.Find(grant, end.Id, end.Producer);
            case PutSchedule { IsNew: true }:
                Require(grant, grant.Name, OwnedResource.Schedules, 1);
                return null;
            default:
                return null;
        }
    }

    /// <summary>Reserves a group. For a Kafka client, the coordinator's next command for the group appends the claim.</summary>
    /// <exception cref="ProblemException">The quota is exceeded.</exception>
    public ClaimResource? ReserveGroup(Grant grant, string group) =>
        Reserve(grant, claims.Find(grant, OwnedResource.Groups, group), partitions: 0);

    public void Release(ClaimResource? claim)
    {
        if (claim is null)
        {
            return;
        }

        lock (_gate)
        {
            if (ReferenceEquals(_reserved.GetValueOrDefault((claim.Resource, claim.Name))?.Claim, claim))
            {
                _reserved.Remove((claim.Resource, claim.Name));
            }
        }
    }

    private bool AddsMember(GroupCommand command) => command switch
    {
        JoinGroup join => !broker.Groups.HasMember(join.Group, join.Member),
        UpdateKafkaMember { Epoch: KafkaMember.JoinEpoch } join =>
            broker.Groups.FindKafkaMember(join.Group, join.Profile.Id, join.Profile.InstanceId) is null,
        _ => false,
    };

    /// <summary>
    /// Tombstones must pass at the quota. Those that free little or nothing end at twice the quota, which also spares
    /// the usual deletion the lookups.
    /// </summary>
    private bool IsDeletion(string owner, MessageBatchReader batch)
    {
        for (MessageBatchReader each = batch; each.MoveNext();)
        {
            if (!each.Current.IsPayloadNull)
            {
                return false;
            }
        }

        return broker.Owners.FindQuota(owner, OwnedResource.StoredBytes) is not { } max
            || Usage.Measure(owner, OwnedResource.StoredBytes) / 2 < max
            || broker.DeletesValues(batch)
            || (batch.Numbers is null && batch.ProducerId != 0 && broker.IsRetry(batch));
    }

    private string? FindGroupOwner(string group) => FindReserved(group)?.Owner ?? broker.Owners.Find(OwnedResource.Groups, group)?.Owner;

    private string PayerOf(Grant grant, string topic, ClaimResource? claim) =>
        claim?.Owner ?? broker.Owners.Find(OwnedResource.Topics, topic)?.Owner ?? grant.Name;

    private ClaimResource? FindReserved(string group)
    {
        lock (_gate)
        {
            return _reserved.GetValueOrDefault((OwnedResource.Groups, group))?.Claim;
        }
    }

    /// <summary>A quota never keeps a token from using a resource that exists.</summary>
    private ClaimResource? Reserve(Grant grant, ClaimResource? claim, int partitions)
    {
        if (claim is null)
        {
            return null;
        }

        long nowMs = clocks.ElapsedMs();
        lock (_gate)
        {
            RemoveExpired(nowMs);
            if (!broker.Contains(claim.Resource, claim.Name) && HasQuota(claim))
            {
                Reservation[] others =
                [
                    .. _reserved.Values.Where(each => each.Claim.Owner == claim.Owner && each.Claim.Resource == claim.Resource
                        && each.Claim.Name != claim.Name && broker.Owners.Find(claim.Resource, each.Claim.Name) is null),
                ];
                Require(grant, claim.Owner, claim.Resource, others.Length + 1);
                Require(grant, claim.Owner, OwnedResource.Partitions, others.Sum(each => each.Partitions) + partitions);
            }

            _reserved.TryAdd((claim.Resource, claim.Name), new Reservation(claim, partitions, nowMs + ReservationMs));
            return claim;
        }
    }

    private bool HasQuota(ClaimResource claim) =>
        (broker.Owners.FindQuota(claim.Owner, claim.Resource) ?? broker.Owners.FindQuota(claim.Owner, OwnedResource.Partitions))
            is not null;

    private void RemoveExpired(long nowMs)
    {
        if (nowMs >= _nextSweepMs)
        {
            _nextSweepMs = nowMs + 1_000;
            Array.ForEach([.. _reserved.Values.Where(each => each.ExpiresMs <= nowMs)], each => Release(each.Claim));
        }
    }

    private void Require(Grant grant, string owner, OwnedResource resource, long amount)
    {
        if (amount > 0 && broker.Owners.FindQuota(owner, resource) is { } max && Usage.Measure(owner, resource) + amount > max)
        {
            throw new ProblemException(Reject(grant, owner, resource, max));
        }
    }

    private Problem Reject(Grant grant, string owner, OwnedResource resource, long max)
    {
        _rejections.AddOrUpdate((owner, resource), 1, static (_, count) => count + 1);
        return QuotaProblems.Exceeded(Authorization.MaySeeOwner(grant, owner) ? owner : null, resource, max);
    }

    private sealed record Reservation(ClaimResource Claim, int Partitions, long ExpiresMs);
}

/// <summary>What is charged when a batch is proposed. An earlier charge would make one part of a request reject the next.</summary>
/// <param name="Meter">The sender's publish rate, or null.</param>
/// <param name="Producer">The sender among the producers of its token.</param>
/// <param name="Claim">The sender's claim on the topic, or null.</param>
internal readonly record struct BatchCharge(PublishMeter? Meter, RateKey Producer, ClaimResource? Claim);

/// <summary>The clocks of quotas.</summary>
/// <param name="ElapsedMs">Times rates, reservations and caches.</param>
/// <param name="Timestamp">Determines the age of messages.</param>
internal sealed record QuotaClocks(Func<long> ElapsedMs, Func<Timestamp> Timestamp)
{
    /// <summary>For an admission step without tokens, which has no quotas.</summary>
    public static QuotaClocks Stopped { get; } = new(() => 0, () => default);
}
