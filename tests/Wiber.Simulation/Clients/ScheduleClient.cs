using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>
/// Creates, replaces, pauses, resumes and removes the schedule of <see cref="ScheduleModel"/>. After the faults, it waits for
/// another run, and then pauses the schedule so that the cluster can come to rest.
/// </summary>
internal sealed class ScheduleClient(World world, IReadOnlyList<SimulatedNode> nodes, ScheduleModel model)
{
    private const string Name = ScheduleModel.Name;
    private const long PeriodUs = ScheduleModel.PeriodUs;

    public static readonly ScheduleDefinition Definition = new("* * * * * *", "UTC", MissedRuns.All, Name, EncodeMessage(), "");

    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);
    private long _announcedUs = nodes[0].Clock.TrueUs / PeriodUs * PeriodUs;
    private int _runsBeforeHealing;
    private bool _isInFlight;
    private long _nextCallUs;

    public bool IsIdle => !_isInFlight && model.NextUs is null;

    private long NowUs => nodes[0].Clock.TrueUs;

    public void Step()
    {
        Check.That(model.LastDueUs <= NowUs, $"a scheduled message was delivered early, by {model.LastDueUs - NowUs} us");
        for (; _announcedUs <= NowUs + (2 * PeriodUs); _announcedUs += PeriodUs)
        {
            world.Oracle.Sent(Name, ScheduleModel.NumberOf(_announcedUs));
        }

        _runsBeforeHealing = world.IsHealed ? _runsBeforeHealing : model.Runs;
        if (_isInFlight && _call.Poll() is not CallProgress.Waiting and var progress)
        {
            bool isSteady = progress == CallProgress.Answered && model.NextUs is not null && !world.IsHealed;
            (_isInFlight, _nextCallUs) = (false, NowUs + (isSteady ? world.Random.Next(5_000_000) : _call.RetryUs));
            if (progress == CallProgress.Answered)
            {
                world.Oracle.Told("the schedule's client", _call.Pending[0].Task.Result.Outcome!);
            }
        }

        if (_isInFlight || NowUs < _nextCallUs || (world.IsHealed && (IsIdle || model.Runs == _runsBeforeHealing)))
        {
            return;
        }

        _call.FollowLeader();
        if (_call.Leader.IsUp && _call.Leader.Broker.IsWritable && Choose(_call.Leader.Broker) is { } command)
        {
            _isInFlight = true;
            _call.Begin(Proposal.Of(EntryKind.Command, command.Encode()));
        }
    }

    private static byte[] EncodeMessage()
    {
        var writer = new MessageBatchWriter();
        writer.Begin(Name);
        bool isAdded = writer.TryAdd(new MessageContent { Key = Name, Payload = "scheduled" }, out _);
        Check.That(isAdded, $"cannot encode the message of schedule {Name}");
        return writer.Body.ToArray();
    }

    private BrokerCommand? Choose(MessageBroker broker)
    {
        StoredSchedule? known = broker.Schedules.Find(Name);
        int choice = world.Random.Next(6);
        if (known is not null && (world.IsHealed || choice == 0))
        {
            return new PlanSchedule(Name, known.Version, ScheduleState.Paused, 0);
        }

        return world.IsHealed ? null
            : known is not null && choice == 1 ? new RemoveSchedule(Name, known.Version)
            : broker.FindConfig(Name) is null ? new CreateTopic(Name, TopicConfig.Default)
            : new PutSchedule(Name, known?.Version ?? LogIndex.Zero, ScheduleState.Active, ((NowUs / PeriodUs) + 1) * PeriodUs, Definition);
    }
}
