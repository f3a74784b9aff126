using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

/// <summary>
/// Checks the real <see cref="QueueDispatcher"/>. It lives as long as the process, as it does if a queue always has a long poll.
/// </summary>
internal sealed class SimulatedDispatcher(World world, MessageBroker broker)
{
    private readonly QueueDispatcher _dispatcher = new(broker);
    private int _inFlight;

    public ExchangeJobs? TryBegin(LeaseStep.Dispatch step, QueueOutlook outlook)
    {
        ulong random = (ulong)world.Random.NextInt64();
        ExchangeJobs? command = _dispatcher.TryBegin(step.Command, outlook, step.IsRepeated, random);
        if (command is not null)
        {
            world.Tally.Add("pipelined scans", command.Scan is not null && _inFlight > 0 ? 1 : 0);
            _inFlight++;
        }
        else if (_inFlight == 0)
        {
            Check.That(
                new QueueDispatcher(broker).TryBegin(step.Command, outlook, step.IsRepeated, random) is null,
                $"the dispatcher withholds jobs from {step.Command.Member} although no command is in flight");
        }

        return command;
    }

    public void End(ExchangeJobs command, QueueOutcome? outcome)
    {
        _inFlight--;
        if (outcome is not null || world.Mutant != Mutant.FailedDispatchNotEnded)
        {
            _dispatcher.End(command, outcome);
        }
    }
}
