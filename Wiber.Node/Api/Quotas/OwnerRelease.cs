using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Quotas;

/// <summary>On the leader, deletes the replicated resources of one owner. A retry continues with those that remain.</summary>
internal sealed class OwnerRelease(
    MessageBroker broker, LogProposer proposer, DelayedDelivery delays, TopicChanges topics, Caller caller, string owner)
{
    private const int CommandsInFlightMax = 1_000;
    private const int PageBytesMax = 4 * 1024 * 1024;

    /// <summary>The resources that can be released. Partitions and stored bytes go with their topics.</summary>
    public static IReadOnlyList<OwnedResource> Resources { get; } =
    [
        OwnedResource.Connections, OwnedResource.TransactionalIds, OwnedResource.Schedules, OwnedResource.DelayedMessages,
        OwnedResource.Topics, OwnedResource.Groups,
    ];

    /// <exception cref="ProblemException">A deletion failed, or its outcome is unknown.</exception>
    public async Task RunAsync(OwnedResource[] selected, CancellationToken aborted)
    {
        foreach (OwnedResource resource in Resources.Intersect(selected))
        {
            await (resource switch
            {
                OwnedResource.TransactionalIds => ProposeAsync([new ReleaseTransactions(owner)], aborted),
                OwnedResource.Schedules => ProposeAsync(
                    broker.Schedules.ToArray().Where(each => each.Definition.Owner == owner)
                        .Select(each => new RemoveSchedule(each.Name, each.Version)),
                    aborted),
                OwnedResource.DelayedMessages => CancelDelayedAsync(aborted),
                OwnedResource.Topics => DeleteTopicsAsync(aborted),
                OwnedResource.Groups => ProposeAsync(List(OwnedResource.Groups).Select(group => new DeleteGroup(group)), aborted),
                _ => Task.CompletedTask,
            });
        }

        // This is last, because it fails on a full disk, and a job ends with its topic or queue anyway.
        foreach (string topic in selected.Contains(OwnedResource.DelayedMessages) ? List(OwnedResource.Topics) : [])
        {
            await CancelDelayedJobsAsync(topic, aborted);
        }

        if (selected.Select(FindLeftover).FirstOrDefault(problem => problem is not null) is { } leftover)
        {
            throw new ProblemException(leftover);
        }
    }

    /// <summary>A handover only charges the owner for a resource of its team, so a release ignores that resource.</summary>
    private bool Owns(OwnedResource resource, string? name) =>
        name is not null && broker.Owners.Find(resource, name) is { Value: not (long)ClaimKind.Handover } row && row.Owner == owner;

    /// <summary>Lazy, so that a resource is skipped if it gets another owner during the release.</summary>
    private IEnumerable<string> List(OwnedResource resource) =>
        broker.Owners.List(owner, resource).Where(name => Owns(resource, name));

    private async Task ProposeAsync(IEnumerable<BrokerCommand> commands, CancellationToken aborted)
    {
        foreach (BrokerCommand[] chunk in commands.Chunk(CommandsInFlightMax))
        {
            aborted.ThrowIfCancellationRequested();
            await Task.WhenAll(chunk.Select(command => proposer.ProposeAsync(command, caller)));
        }
    }

    private async Task CancelDelayedAsync(CancellationToken aborted)
    {
        if (broker.FindTopic(PlannedDelivery.WaitingTopic) is not { } waiting)
        {
            return;
        }

        long next = waiting.Partitions[0].FirstOffset;
        for (long offset = -1; offset < next && next < waiting.Partitions[0].EndOffset;)
        {
            // The hold is taken for each page, so that other teams' messages are delivered in between.
            using IDisposable held = await delays.HoldAsync(aborted);
            ReadResult page = broker.Read(waiting.Name, 0, next, CommandsInFlightMax, PageBytesMax);
            (offset, next) = (next, page.NextOffset);
            await ProposeAsync(
                page.Messages.Where(each => Owns(OwnedResource.Topics, Authorization.FindTarget(each.Open())))
                    .Select(each => new DeleteMessage(waiting.Number, 0, each.Offset)),
                aborted);
        }
    }

    /// <summary>It cancels no more jobs than each queue had at the start, so that it ends while the owner starts more.</summary>
    private async Task CancelDelayedJobsAsync(string topic, CancellationToken aborted)
    {
        foreach ((string queue, long count) in broker.Jobs.CountDelayed(topic))
        {
            for (long left = count; left > 0; left -= CommandsInFlightMax)
            {
                // The hold keeps a job from becoming due, and running, after it was listed.
                using IDisposable held = await delays.HoldAsync(aborted);
                if (broker.Jobs.ListDelayed(queue, topic, CommandsInFlightMax) is [_, ..] jobs)
                {
                    await proposer.ProposeAsync(new SteerJobs(queue) { Cancelled = jobs, By = caller.Grant!.Name }, caller);
                }
            }
        }
    }

    private async Task DeleteTopicsAsync(CancellationToken aborted)
    {
        foreach (string topic in List(OwnedResource.Topics).Where(
            each => (ClaimKind?)broker.Owners.Find(OwnedResource.Topics, each)?.Value is ClaimKind.Creation or ClaimKind.Transfer))
        {
            aborted.ThrowIfCancellationRequested();
            try
            {
                await topics.DeleteAsync(caller, topic);
            }
            catch (ProblemException error) when (error.Problem.Code == WiberErrorCodes.UnknownTopic)
            {
                // An earlier attempt of this request has deleted it.
            }
        }
    }

    private Problem? FindLeftover(OwnedResource resource) => (resource, List(resource).ToArray()) switch
    {
        (OwnedResource.Topics, [var first, ..] left) => new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.TopicExists,
            $"kept the topics that an admin created or that the token only publishes to ({left.Length}, such as \"{first}\"), "
                + "because others may use them; delete them by name"),
        (OwnedResource.Groups, [var first, ..] left) => new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.GroupActive,
            $"kept the groups that are in use ({left.Length}, such as \"{first}\"); "
                + "stop their consumers or revoke the token, and retry after their sessions have expired"),
        (OwnedResource.Schedules, _) when broker.Schedules.CountByOwner().ContainsKey(owner) =>
            Problem.NotReady("a schedule was changed during the release; retry"),
        _ => null,
    };
}
