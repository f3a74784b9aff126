using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Text;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>Lists as rows of a table.</summary>
internal static class ListRows
{
    private const int NameCharsMax = 20;
    private const int ConsoleCharsMax = 22;

    private static readonly GridColumn[] Topics =
    [
        new("TOPIC", IsName: true), new("MESSAGES", true), new("DISK", true, 1), new("PARTITIONS", true, 1), new("RETENTION", true, 2),
        new("ACKS", false, 2), new("HELD BY", Least: 12),
    ];

    private static readonly GridColumn[] Schedules =
    [
        new("SCHEDULE", IsName: true), new("CRON", false, 3), new("ZONE", false, 4), new("TARGET", false, 1), new("NEXT IN", true),
        new("LAST RUN", true, 2), new("STATE", Least: 24),
    ];

    private static readonly GridColumn[] DeadLetters =
        [new("FROM", IsName: true), new("GROUP", false, 1), new("AGE", true), new("ATTEMPTS", true, 2), new("PAYLOAD"), new("ERROR", Least: 28)];

    private static readonly GridColumn[] Messages =
        [new("OFFSET", true), new("TIME"), new("SENDER", false, 2), new("KEY", false, 1), new("MESSAGE")];

    private static readonly GridColumn[] Groups =
        [new("GROUP", IsName: true), new("STATE"), new("MEMBERS", true), new("LAG", true), new("TOPICS")];

    private static readonly GridColumn[] Queues =
    [
        new("QUEUE", IsName: true), new("STATUS"), new("WAITING", true), new("RUNNING", true), new("RETRYING", true),
        new("POSTPONED", true, 1), new("DEAD", true), new("DONE", true), new("WORKERS", true),
    ];

    private static readonly GridColumn[] JobColumns =
    [
        new("JOB", IsName: true), new("STATE"), new("AGE", true), new("ATTEMPTS", true, 2), new("KEY", false, 5),
        new("WORKER", false, 4), new("RETRY IN", true, 3), new("PAYLOAD", false, 1), new("LAST ERROR OR PROGRESS", Least: 24),
    ];

    private static readonly GridColumn[] RunJobColumns = [new("QUEUE", IsName: true), .. JobColumns];

    private static readonly GridColumn[] Causes =
        [new("JOBS", true), new("QUEUE", IsName: true), new("FIRST", true, 1), new("LATEST", true), new("CAUSE", Least: 32)];

    private static readonly GridColumn[] Runs =
    [
        new("TIME"), new("STATE"), new("DURATION", true), new("JOBS", true), new("DONE", true, 1), new("DEAD", true),
        new("DIED", true), new("RUN", IsName: true),
    ];

    private static readonly GridColumn[] Partitions =
        [new("TOPIC", IsName: true), new("PARTITION", true), new("OFFSET", true), new("END", true), new("LAG", true), new("MEMBER")];

    private static readonly GridColumn[] Commands =
        [new("KEY"), new("COMMAND"), new("DESCRIPTION", false, 3), new("CLI"), new("CMDLET", Least: 16)];

    private static readonly GridColumn[] Notes = [new("TIME"), new("EVENT")];

    public static GridRows Of(ListPage list, MonitorState state) => list switch
    {
        TopicsPage topics => Rows(Topics, topics.Rows, Topic),
        TopicPage topic => Rows(Messages, topic.Messages, Message),
        QueuesPage queues => Rows(Queues, queues.Rows, Queue),
        GroupsPage groups => Rows(Groups, groups.Rows, Group),
        GroupPage group => Rows(Partitions, group.Rows, partition => Partition(partition, group.MemberOf(partition))),
        CausesPage causes => Rows(Causes, causes.Rows, cause => Cause(cause, state.Now)),
        JobsPage { QueueName: null } run =>
            Rows(RunJobColumns, run.Rows, job => [new Cell(job.Queue), .. Job(job, job.WorkerLabel, state.Now)]),
        JobsPage jobs => Rows(JobColumns, jobs.Rows, job => Job(job, job.WorkerLabel, state.Now)),
        SchedulesPage schedules => Rows(Schedules, schedules.Rows, schedule => Schedule(schedule, schedules.TargetOf(schedule), state.Now)),
        RunsPage runs => Rows(Runs, runs.Rows, run => SchedulesText.ToRow(run, runs.Zone, state.Now)),
        DeadLettersPage letters => Rows(DeadLetters, letters.Rows, letter => DeadLetter(letter, state.Now)),
        CommandsPage commands => Rows(Commands, commands.Commands, binding => Command(binding, state)),
        _ => Rows(Notes, ((NotesPage)list).Rows, Note),
    };

    private static Cell[] Schedule(Schedule schedule, string target, DateTimeOffset now) =>
    [
        new Cell(schedule.Name),
        new Cell(Short(schedule.ShortCron)),
        new Cell(Short(schedule.TimeZone)),
        new Cell(Short(target)),
        new Cell(ShortText.Of(schedule.NextRun - now)),
        new Cell(schedule.LastRun is { } last ? $"{ShortText.Of(now - last)} ago" : "-"),
        SchedulesPage.StateOf(schedule),
    ];

    private static Cell[] DeadLetter(DeadLetter letter, DateTimeOffset now) =>
    [
        new Cell($"{letter.Topic}[{letter.Partition}]@{letter.Offset}"),
        new Cell(Short(letter.Group)),
        new Cell(ShortText.Of(Age.Since(letter.Message.Timestamp, now))),
        new Cell(ShortText.Of(letter.Attempts)),
        new Cell(Short(ListedMessage.Of(letter.Message).Preview)),
        new Cell(ActionText.Line(letter.Reason)),
    ];

    private static Cell[] Cause(JobCause cause, DateTimeOffset now) =>
    [
        Cell.Of(cause.Count) with { Tone = Tone.Bad },
        new Cell(ActionText.Line(cause.Queue)),
        new Cell(ShortText.Of(Age.Since(cause.FirstFailedAt, now))),
        new Cell(ShortText.Of(Age.Since(cause.LastFailedAt, now))),
        new Cell(ActionText.Line(JobError.Summarize(cause.Text))),
    ];

    private static Cell[] Job(QueueJob job, string? worker, DateTimeOffset now) =>
    [
        new Cell(JobsPage.NameOf(job)),
        new Cell(Short(job.State), JobsText.ToneOf(job.Status)),
        new Cell(ShortText.Of(Age.Since(job.Time, now))),
        new Cell(job.Attempts == 0 ? "-" : ShortText.Of(job.Attempts)),
        new Cell(Short(job.Key)),
        new Cell(Short(worker)),
        new Cell(ShortText.Of(job.NextRetry < now ? TimeSpan.Zero : job.NextRetry - now)),
        new Cell(Short(job.Preview?.ReplaceLineEndings(" "))),
        Cell.Of(job.DescribeLatest()),
    ];

    private static GridRows Rows<TRow>(GridColumn[] columns, IReadOnlyList<TRow> rows, Func<TRow, Cell[]> cells) =>
        new(columns, rows.Count, row => cells(rows[row]));

    private static Cell[] Command(MonitorKey binding, MonitorState state)
    {
        CommandText? text = CommandTexts.Of(state, binding.Command);
        return
        [
            new Cell(binding.Keys[0].ToString(), Tone.Accent),
            new Cell($"{binding.Section}: {binding.Name}"),
            new Cell(binding.Help, Tone.Faint),
            new Cell(Short(text?.Shell ?? "", ConsoleCharsMax), Tone.Faint),
            new Cell(text?.Cmdlet ?? "", Tone.Faint),
        ];
    }

    private static Cell[] Note(Note note) => [new Cell(ShortText.ExactTime(note.Time), Tone.Faint), new Cell(note.Text, note.Tone)];

    private static Cell[] Topic(TopicDescription topic) =>
    [
        new Cell(topic.Topic),
        new Cell(ShortText.Of(topic.MessageCount)),
        Cell.OfBytes(topic.DiskBytes),
        new Cell(ShortText.Of(topic.Partitions.Count)),
        new Cell(topic.RetentionMs == 0 ? "-" : Quantity.Time(topic.RetentionMs)),
        new Cell(topic.Acks),
        new Cell(topic.HeldBy ?? (topic.UnclaimedCount > 0 ? $"{topic.UnclaimedCount} unclaimed" : "-")),
    ];

    private static Cell[] Message(ListedMessage listed) =>
    [
        new Cell($"{listed.Message.Partition}@{listed.Message.Offset}", Tone.Faint),
        new Cell(listed.Message.Timestamp is { } time ? ShortText.ExactTime(time) : "-", Tone.Faint),
        new Cell(Short(listed.Message.Sender)),
        new Cell(Short(MessageText.Key(listed.Message))),
        new Cell(listed.Preview),
    ];

    private static Cell[] Group(GroupDescription group) =>
    [
        new Cell(group.Group),
        Status(group.DisplayState),
        new Cell(ShortText.Of(group.Members.Count)),
        Lag(group.Lag),
        new Cell(string.Join(", ", group.Partitions.Select(partition => partition.Topic).Distinct())),
    ];

    private static Cell[] Queue(QueueSummary queue) =>
    [
        new Cell(queue.Queue),
        Status(queue.Status),
        new Cell(ShortText.Of(queue.Waiting)),
        new Cell(ShortText.Of(queue.Running)),
        new Cell(ShortText.Of(queue.Retrying), queue.Retrying > 0 ? Tone.Warning : Tone.Plain),
        new Cell(ShortText.Of(queue.Postponed)),
        new Cell(ShortText.Of(queue.Dead), queue.Dead > 0 ? Tone.Bad : Tone.Plain),
        new Cell(ShortText.Of(queue.Done)),
        new Cell(ShortText.Of(queue.Workers)),
    ];

    private static Cell Status(string status) =>
        new(status, status switch { "failing" => Tone.Bad, "paused" or "unattended" or "rebalancing" => Tone.Warning, _ => Tone.Plain });

    private static Cell[] Partition(GroupPartition partition, string member) =>
    [
        new Cell(partition.Topic),
        new Cell(ShortText.Of(partition.Partition)),
        new Cell(ShortText.Of(partition.Offset)),
        new Cell(ShortText.Of(partition.EndOffset)),
        Lag(partition.Lag),
        new Cell(
            member + (partition.Stuck ? " (stuck)" : partition.Revoking ? " (revoking)" : ""),
            partition.Stuck ? Tone.Bad : Tone.Plain),
    ];

    private static Cell Lag(long lag) => new(ShortText.Of(lag), lag > 0 ? Tone.Warning : Tone.Plain);

    /// <summary>A text as far as a column gives it room.</summary>
    private static string Short(string? given, int charsMax = NameCharsMax) => TextColumns.Truncate(TerminalText.Escape(given ?? "-"), charsMax);
}
