using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Cluster;

/// <summary>Lists the problems of the status that a caller may see.</summary>
internal sealed class WorkProblemReader(
    MessageBroker broker, FailingWorkers failingWorkers, ConsumerWatch consumers, GapRiskWatch gapRisks,
    FailedJobReader failedJobs, Authenticator? authenticator, Caller caller)
{
    public WorkProblem[] List(int perKindMax)
    {
        QueueFailures[] all = broker.Jobs.ListFailing();
        QueueFailures[] queues = Array.FindAll(all, each => MaySee(each.Queue));
        Dictionary<string, JobCause[]> causes = failedJobs.ListCauses(all, caller);
        Dictionary<string, FailedJobs> dead = queues.Where(each => each.Dead.Count > 0).ToDictionary(each => each.Queue, each => each.Dead);
        IEnumerable<WorkProblem>[] kinds =
        [
            queues.Where(each => each.Dead.Count > 0).Select(
                each => Describe(
                    WorkProblem.DeadJobs, each.Queue, each.Dead) with { Causes = causes.GetValueOrDefault(each.Queue) }),
            from run in dead.Count > 0 ? failedJobs.ListDeadRuns() : []
            let topic = run.Schedule.Definition.Topic
            where dead.ContainsKey(run.Queue) && caller.May(ClientAction.DescribeTopic, topic)
            select Describe(WorkProblem.DeadRun, run.Queue, dead[run.Queue] with { Latest = run.Job }) with
            {
                Causes = causes.GetValueOrDefault(run.Queue),
                Schedule = run.Schedule.Name,
                Run = caller.May(ClientAction.ReadTopic, topic) ? run.Id : null,
            },
            queues.Where(each => each.Failing.Count > 0).Select(each => Describe(WorkProblem.FailingJobs, each.Queue, each.Failing)),
            from queue in broker.Jobs.ListOldLetters()
            from letters in queue.Letters
            where letters.UnclearCount > 0 && MaySee(queue.Queue)
            let topic = broker.FindTopicName(letters.End.Partition.Topic)
            where topic is not null && caller.May(ClientAction.DescribeTopic, topic)
            select new WorkProblem { Kind = WorkProblem.UnclearLetters, Name = queue.Queue, Count = letters.UnclearCount, Topic = topic },
            failingWorkers.List().Where(worker => MaySee(worker.Queue)).Select(worker => new WorkProblem
            {
                Kind = WorkProblem.FailingWorker,
                Name = worker.Queue,
                Count = worker.Failures,
                Worker = WorkerName.Of(worker.Member, worker.Client.Length > 0 ? worker.Client : null),
            }),
            consumers.StalledGroups.Where(MaySee).Select(group => new WorkProblem { Kind = WorkProblem.StalledGroup, Name = group }),
            gapRisks.Groups.Where(risk => MaySee(risk.Group))
                .Select(risk => new WorkProblem { Kind = WorkProblem.ExpiringWork, Name = risk.Group, Count = risk.Count }),
            ExpiringTokens.List(broker, authenticator).Where(token => Authorization.MaySeeOwner(caller.Grant, token.Name))
                .Select(token => new WorkProblem { Kind = WorkProblem.ExpiringToken, Name = token.Name, ExpiresAt = token.ExpiresAt }),
        ];
        return [.. kinds.SelectMany(problems => problems.Take(perKindMax))];
    }

    private bool MaySee(string group) => caller.May(ClientAction.DescribeGroup, group);

    private WorkProblem Describe(string kind, string queue, FailedJobs jobs) =>
        failedJobs.Describe(new WorkProblem { Kind = kind, Name = queue, Count = jobs.Count }, jobs.Latest, caller);
}
