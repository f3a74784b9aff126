using Wiber.Client.Messages;
using Wiber.Node.Background;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Api;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>Injects bugs into the commands that background jobs propose.</summary>
internal static class JobMutants
{
    public static void Change(Mutant mutant, ProposalBatch batch, MessageBroker broker)
    {
        if (mutant == Mutant.ScheduleSkipsOccurrence
            && batch.Proposals is [{ Kind: EntryKind.Messages } only]
            && MessageBatchReader.TryOpen(only.Record.Span.Slice(LogRecordHeader.Bytes, only.BodyBytes), out MessageBatchReader run, out _)
            && ScheduledRun.IsIn(run)
            && broker.Schedules.Find(ScheduleModel.Name) is { IsActive: true } schedule)
        {
            batch.Proposals[0] = ScheduledRun.Encode(
                schedule, broker.FindConfig(ScheduleModel.Name)!, schedule.NextUs, schedule.NextUs + (2 * ScheduleModel.PeriodUs));
        }

        if (mutant is Mutant.DelayedRemovedUndelivered or Mutant.DelayedJobWokenEarly or Mutant.DeadlineCountsDouble
            && batch.Proposals is [.., { Kind: EntryKind.Command } last]
            && BrokerCommand.TryDecode(last.Record.Span.Slice(LogRecordHeader.Bytes, last.BodyBytes), out BrokerCommand? command))
        {
            batch.Proposals[^1] = Proposal.Of(EntryKind.Command, Change(mutant, command, broker).Encode());
        }
    }

    public static GroupCommand Change(Mutant mutant, GroupCommand command) => (mutant, command) switch
    {
        (Mutant.CancelOmitsJob, SteerJobs steer) => steer with { Cancelled = [.. steer.Cancelled.Skip(1)] },
        (Mutant.ReplayDropsEarlierJobs, ResetOffsets reset) => reset with { SkipsJobs = true },
        (Mutant.LimitOneTooHigh, LimitQueue { MaxRunning: > 0 } limit) => limit with { MaxRunning = limit.MaxRunning + 1 },
        (Mutant.PostponeDropsDelay, ExchangeJobs exchange) =>
            exchange with { Results = [.. exchange.Results.Select(result => result with { DelayMs = 0 })] },
        (_, ExchangeJobs exchange) => exchange with { Scan = Change(mutant, exchange.Scan) },
        _ => command,
    };

    private static JobScan? Change(Mutant mutant, JobScan? scan) => scan is null ? null : mutant switch
    {
        Mutant.ScanSkipsJob => scan with { Runs = [.. scan.Runs.Skip(1)] },
        Mutant.ScanOmitsKeys => scan with { Runs = [.. scan.Runs.Select(run => run with { Key = 0 })] },
        Mutant.ScanOmitsGaps => scan with { Gaps = [] },
        _ => scan,
    };

    private static BrokerCommand Change(Mutant mutant, BrokerCommand command, MessageBroker broker) => (mutant, command) switch
    {
        (Mutant.DeadlineCountsDouble, EnforceDeadline tick) => tick with { WaitedMs = tick.WaitedMs * 2 },
        (Mutant.DelayedJobWokenEarly, MaintainQueue { CalendarUs: > 0 } wake) => wake with { CalendarUs = wake.CalendarUs + 2_000_000 },
        (Mutant.DelayedRemovedUndelivered, TrimPartitions { Beginnings: [var first] })
            when first.Topic == broker.FindTopic(PlannedDelivery.WaitingTopic)?.Number =>
            new TrimPartitions([first with { FirstOffset = first.FirstOffset + 1 }]),
        _ => command,
    };
}
