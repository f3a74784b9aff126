using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>Follows one schedule that is due every second. While it is active, each second must run once, unless it is skipped as missed.</summary>
internal sealed class ScheduleModel(ModelTopics topics)
{
    public const string Name = "ticks";
    public const long PeriodUs = 1_000_000;

    private const int Client = 500;

    private readonly Timeline<(LogIndex Version, long? NextUs)> _state = new(default);
    private readonly HashSet<long> _published = [];
    private bool _maySkip;

    /// <summary>The next occurrence; null if the schedule is paused or does not exist.</summary>
    public long? NextUs => _state.Current.NextUs;

    public long LastDueUs { get; private set; }

    public int Runs { get; private set; }

    /// <summary>Receives the number of each message that passed the checks.</summary>
    public Action<ulong>? OnRun { get; set; }

    /// <summary>All runs have the same payload, so the time identifies a message.</summary>
    public static ulong NumberOf(long dueUs) => ClientOracle.NumberOf(Client, (int)(dueUs / PeriodUs), 0);

    public static long ReadDueUs(in MessageView message) =>
        DateTimeOffset.Parse(message.Headers.ToArray()[^1].FindText()!, CultureInfo.InvariantCulture).ToUnixTimeSeconds() * PeriodUs;

    public long FindUnpublished(long fromUs)
    {
        while (_published.Contains(fromUs))
        {
            fromUs += PeriodUs;
        }

        return fromUs;
    }

    public Expectation Apply(LogIndex index, ScheduleCommand command)
    {
        if (command.ExpectedVersion != _state.Current.Version)
        {
            return new Expectation(ApplyStatus.ScheduleConflict);
        }

        long? nextUs = command is PlanSchedule { State: ScheduleState.Active } plan ? NextUs ?? plan.NextUs : null;
        if (command is PutSchedule put)
        {
            _maySkip = put.Definition.Missed != Wiber.Client.Api.MissedRuns.All;
            _published.RemoveWhere(dueUs => NextUs is null && dueUs >= put.NextUs);
        }
        else if (command is PlanSchedule { State: ScheduleState.Active } move)
        {
            Check.That(
                move.NextUs <= NextUs || (_maySkip && move.NextUs - NextUs >= StoredSchedule.MissedAfterUs),
                $"the schedule missed its occurrence at '{NextUs}': entry {index} skips to {move.NextUs}");
            nextUs = move.NextUs;
        }

        if (nextUs is not null && topics.Find(Name) is null)
        {
            return new Expectation(ApplyStatus.UnknownTopic);
        }

        _state.Set(index, command is RemoveSchedule ? default : (index, nextUs));
        return new Expectation(ApplyStatus.ScheduleChanged);
    }

    /// <summary>Returns whether the message of a run must be stored.</summary>
    public bool ApplyRun(LogIndex index, MessageBatchReader batch)
    {
        LogIndex version = ScheduledRun.Read(batch).Version;
        batch.MoveNext();
        long dueUs = ReadDueUs(batch.Current);
        if (version != _state.Current.Version || dueUs < NextUs)
        {
            return false;
        }

        Check.That(dueUs == NextUs, $"the schedule missed its occurrence at '{NextUs}': entry {index} publishes that at {dueUs}");
        bool isNew = _published.Add(dueUs);
        Check.That(isNew, $"the schedule repeats its occurrence at {dueUs} in entry {index}");
        _state.Set(index, (version, FindUnpublished(dueUs)));
        (LastDueUs, Runs) = (dueUs, Runs + 1);
        OnRun?.Invoke(NumberOf(dueUs));
        return true;
    }

    public void NoteTopicDeletion(LogIndex index, string topic)
    {
        if (topic == Name && _state.Current.Version != LogIndex.Zero)
        {
            _state.Set(index, (index, null));
        }
    }

    public void CheckState(string node, MessageBroker broker)
    {
        StoredSchedule? stored = broker.Schedules.Find(Name);
        (LogIndex, long?) actual = (stored?.Version ?? LogIndex.Zero, stored is { IsActive: true } ? stored.NextUs : null);
        (LogIndex, long?) expected = _state.At(broker.AppliedIndex);
        Check.That(actual == expected, $"{node} has the schedule at {actual} after entry {broker.AppliedIndex}, not at {expected}");
    }
}
