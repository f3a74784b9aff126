using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>Proposes a caller's cancellations and retries under its name, and logs them.</summary>
internal sealed class JobSteering(MessageBroker broker, LogProposer proposer, DeadJobSender sender, ILogger logger)
{
    public static string NameOf(HttpRequest request) =>
        Caller.Of(request).Grant?.Name ?? request.HttpContext.Connection.RemoteIpAddress?.ToString() ?? "unknown";

    /// <summary>Returns the jobs that were changed.</summary>
    public Task<JobSpan[]> CancelAsync(HttpRequest request, string queue, FoundJob[] jobs) =>
        SteerAsync(
            request,
            "cancelled",
            new SteerJobs(queue) { Cancelled = Select(jobs, status => status is < JobStatus.Done or JobStatus.Dead) });

    /// <summary>Returns the jobs that were retried in place. The other dead jobs are sent back from their letters.</summary>
    public async Task<JobSpan[]> RetryAsync(HttpRequest request, string queue, FoundJob[] jobs)
    {
        FoundJob[] dead = Array.FindAll(jobs, job => job.Status == JobStatus.Dead);
        foreach (string topic in dead.Select(job => job.Id.Partition.Topic).Distinct().Select(broker.FindTopicName).OfType<string>())
        {
            // Running a job that has ended is like starting one.
            Caller.Of(request).Require(ClientAction.Publish, topic);
        }

        var command = new SteerJobs(queue);
        JobSpan[] retried = await SteerAsync(request, "retried", command with
        {
            Retried = Select(jobs, status => status is JobStatus.Waiting or JobStatus.Retrying or JobStatus.Postponed or JobStatus.Dead),
        });

        // Another request may have retried a job meanwhile, so only a job that is still in the same dead state gets a copy.
        bool IsUnchanged(FoundJob job) => broker.Jobs.TryFindJobs(queue, found => found.Find(job.Id), out FoundJob now) && now == job;
        await sender.SendBackAsync(
            request,
            queue,
            [.. dead.Where(IsUnchanged)],
            sent => SteerAsync(request, "retried", command with { SentBack = sent }));
        return retried;
    }

    public void Log(HttpRequest request, string action, string queue, JobId[] jobs)
    {
        if (jobs is [var first, ..])
        {
            logger.LogInformation(
                "JOBS -> {By} {Action} {Count} of the jobs of queue {Queue}: {Positions}",
                NameOf(request), action, jobs.Length, queue, Describe(first) + (jobs.Length > 1 ? $" to {Describe(jobs[^1])}" : ""));
        }
    }

    /// <summary>A reset of a queue cancels or retries its jobs.</summary>
    public void LogReset(HttpRequest request, string group, string topic)
    {
        if (broker.Jobs.TryFindJobs(group, _ => true, out _))
        {
            logger.LogInformation("JOBS -> {By} reset queue {Queue} in topic {Topic}", NameOf(request), group, topic);
        }
    }

    /// <summary>In order, so that cancellations advance the scan offset, and retries keep the order of a key.</summary>
    private static JobId[] Select(FoundJob[] jobs, Func<JobStatus, bool> applies) =>
        [.. jobs.Where(job => applies(job.Status)).Select(job => job.Id).Order(JobId.Order)];

    private async Task<JobSpan[]> SteerAsync(HttpRequest request, string action, SteerJobs command)
    {
        if (command.JobCount == 0)
        {
            return [];
        }

        GroupOutcome outcome = (await proposer.ProposeAsync(command with { By = NameOf(request) }, request)).Group!;
        if (outcome.Status != GroupStatus.Steered)
        {
            throw new ProblemException(GroupProblems.Of(outcome.Status, command.Group));
        }

        Log(request, action, command.Group, [.. outcome.Steered.Select(job => job.Id)]);
        return [.. outcome.Steered];
    }

    private string Describe(JobId id) => $"{broker.FindTopicName(id.Partition.Topic)}[{id.Partition.Partition}]@{id.Offset}";
}
