using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>Follows one schedule that is due every second and makes up for all missed runs. While it is active, each second must run once.</summary>
internal sealed class ScheduleModel(ModelTopics topics)
{
    public const string Name = "ticks";
    public const long PeriodUs = 1_000_000;

    private const int Client = 500;

    private readonly Timeline<(LogIndex Version, long? NextUs)> _state = new(default);

    /// <summary>The next occurrence; null if the schedule is paused or does not exist.</summary>
    public long? NextUs => _state.Current.NextUs;

    public long LastDueUs { get; private set; }

    public int Runs { get; private set; }

    /// <summary>All runs have the same payload, so the time identifies a message.</summary>
    public static ulong NumberOf(long dueUs) => ClientOracle.NumberOf(Client, (int)(dueUs / PeriodUs), 0);

    public static long ReadDueUs(in MessageView message) =>
        DateTimeOffset.Parse(message.Headers.ToArray()[^1].FindText()!, CultureInfo.InvariantCulture).ToUnixTimeSeconds() * PeriodUs;

    public Expectation Apply(LogIndex index, ScheduleCommand command)
    {
        if (command.ExpectedVersion != _state.Current.Version)
        {
            return new Expectation(ApplyStatus.ScheduleConflict);
        }

        long? nextUs = command is PlanSchedule { State: ScheduleState.Active } plan ? NextUs ?? plan.NextUs : null;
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
        _state.Set(index, (version, dueUs + PeriodUs));
        (LastDueUs, Runs) = (dueUs, Runs + 1);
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
