using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Api.Security;
using Wiber.Node.Background;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Retention;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Host.Metrics;
using Wiber.Node.Metrics;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Host.Composition;

/// <summary>Admission, and the timers and watches of groups, queues, transactions, delays and schedules.</summary>
internal sealed class DeliveryServices
{
    private readonly MessageBroker _broker;
    private readonly ProgressTable _progress = new();
    private readonly FollowTable _follows = new();
    private readonly ConsumerWatch _consumers;
    private readonly GapRiskWatch _gapRisks;
    private readonly SkipWatch _skips;
    private readonly TransactionWatch _transactions;

    public DeliveryServices(NodeEnvironment env, ClockServices clocks, DiskBudget budget)
    {
        _broker = env.Data.Broker;
        Func<ReplicaStatus> status = env.Replica.GetStatus;
        var due = new JobSignal();
        Delays = new DelayedDelivery(env.Clocks.ReadCalendar, due.Set) { Late = new LateDelays(env.Disk) };
        Delayed = new DelayedWork(_broker, Delays.Tally);
        Writes = new WriteContext(_broker, Delays, status);
        _broker.Jobs.OnRunAwaited = due.Set;
        Admission = new AdmissionControl(
            env.Tokens is not null, env.Settings, _broker, new ClusterLimits(env.Settings.Cluster.Limits, _broker), budget, env.Logger,
            Delays.Tally, new QuotaClocks(() => env.Jobs.NowMs, () => clocks.Timestamps.Now), () => env.Tokens?.Store.Entries ?? [])
        {
            Audit = env.Tokens?.Audit ?? new AuditLog(env.Logger),
        };
        Sessions = new GroupSessions(_broker.Groups, () => env.Jobs.NowMs, (long)GroupSessionWatch.PauseMax.TotalMilliseconds);
        FailingWorkers = new FailingWorkers(_broker.Groups, () => status().Role == Role.Leader);
        _consumers = new ConsumerWatch(_broker.Groups, () => _broker.Schedules.ToArray());
        _gapRisks = new GapRiskWatch(_broker, clocks.Expiry, () => env.Settings.Log.RetentionMs, () => env.Data.Log.Segments[^1].First.Previous);
        _skips = new SkipWatch(_broker);
        _transactions = new TransactionWatch(_broker, status, env.Logger);

        env.Jobs.Add([new DelayedDeliveryJob(_broker, status, Delays, budget, env.Logger, IsBlocked)], due);
        env.Jobs.Add([new GroupSessionWatch(_broker, Sessions, status, env.Logger)]);
        env.Jobs.Add([_transactions]);
        env.Jobs.Add([FailingWorkers, _progress, _follows]);
        env.Jobs.Add(
        [
            new PacedJob(_consumers, () => _consumers.ScannedCount),
            new PacedJob(_gapRisks, () => _broker.PartitionCount + _broker.Groups.Count),
            new PacedJob(_skips, () => _broker.Schedules.Count),
        ]);

        bool IsBlocked(ScheduleDefinition schedule) =>
            Admission.Quotas.IsFull(schedule.Topic) || ScheduleOwner.HasLostAccess(Delays, env.Tokens, schedule);
    }

    public AdmissionControl Admission { get; }

    public DelayedDelivery Delays { get; }

    public DelayedWork Delayed { get; }

    public WriteContext Writes { get; }

    public GroupSessions Sessions { get; }

    public FailingWorkers FailingWorkers { get; }

    public void Export(IServiceCollection services, MetricRegistry metrics)
    {
        services.AddSingleton(Admission).AddSingleton(Admission.Quotas.Clients).AddSingleton(Sessions);
        services.AddSingleton(Delays).AddSingleton(Delayed).AddSingleton(Writes).AddSingleton(_follows);
        services.AddSingleton(FailingWorkers).AddSingleton(_progress).AddSingleton(_consumers).AddSingleton(_gapRisks).AddSingleton(_skips);
        metrics.Add(TransactionMetrics.Of(_broker, _transactions));
        metrics.Add(ScheduleMetrics.Of(_broker, Delays, _skips));
        metrics.Add(ProblemMetrics.OfWork(_broker, FailingWorkers, _consumers, _gapRisks));
    }
}
