using Wiber.Node.Api.Admission;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>Runs a <see cref="SendBack"/> with the caller's rights.</summary>
internal sealed class DeadJobSender(MessageBroker broker, QueueStepRunner steps)
{
    /// <summary>Sends the jobs back, and leaves it to <paramref name="record"/> to propose the links to their copies.</summary>
    public async Task SendBackAsync(HttpRequest request, string queue, IEnumerable<FoundJob> jobs, Func<SentBackJob[], Task> record)
    {
        foreach (QueueStep step in new SendBack(broker, queue, topic => Caller.Of(request).May(ClientAction.ManageTopic, topic)).Run(jobs))
        {
            await (step is QueueStep.Propose { Command: SteerJobs link } ? record([.. link.SentBack]) : steps.RunAsync([step], request));
        }
    }
}
