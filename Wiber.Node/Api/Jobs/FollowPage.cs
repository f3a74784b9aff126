using System.Globalization;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Selects the lines after a cursor. An attempt is read either from the tail or from its record, never from both: a record can
/// separate the streams or expand objects, so their lines cannot be matched.
/// </summary>
/// <param name="job">The job, which must be read before the tail.</param>
/// <param name="tail">The lines that its workers have sent.</param>
/// <param name="record">Its last record, or null.</param>
/// <param name="cursor">What the client has received.</param>
internal sealed class FollowPage(FoundJob job, JobTail tail, StoredOutput? record, FollowCursor cursor)
{
    private const int RecordLinesMax = 10_000;

    private readonly JobState _state = job.State ?? default;

    public List<JobLine> Lines { get; } = [];

    public FollowCursor Cursor { get; private set; } = cursor;

    /// <summary>Whether the job has ended, and the page has its last lines.</summary>
    public bool IsLast { get; private set; }

    /// <summary>Whether the page ends early, because an attempt has ended whose last lines can be in flight.</summary>
    public bool AwaitsLines { get; private set; }

    /// <summary>Whether another attempt follows that of the cursor.</summary>
    private bool RunsAgain =>
        job.Status is JobStatus.Waiting or JobStatus.Postponed || (_state.Holder is not null && (long)_state.Lease.Value > Cursor.Index);

    /// <summary>Fills the page. Call it once.</summary>
    /// <param name="hasWaited">Whether lines that have not arrived count as lost.</param>
    public FollowPage Read(bool hasWaited)
    {
        while (true)
        {
            if (Cursor.Line > 0 && tail.Attempts.FirstOrDefault(each => each.Lease == Cursor.Index) is { } open)
            {
                AddLines(open);
            }

            if (Cursor.Line == 0 && RunsAgain)
            {
                Cursor = Cursor with { HasLast = false };
            }

            PrintedLines? next = tail.Attempts.FirstOrDefault(each => each.Lease > Cursor.Index);
            if (Cursor.Line > 0 && next is null && _state.Holder is not null && (long)_state.Lease.Value == Cursor.Index)
            {
                return this;
            }

            if (FindFallback(next) is { } fallback)
            {
                AwaitsLines = !hasWaited;
                if (AwaitsLines)
                {
                    return this;
                }

                fallback();
            }
            else if (_state.Details.FailedUs > Cursor.FailedUs && (next is null ? job.Status < JobStatus.Done : !HasFailed(next)))
            {
                AddFailure();
            }
            else if (next is not null)
            {
                Begin(next.Lease, next.StartedAt, next.Attempt, line: 1);
            }
            else
            {
                IsLast = job.Status >= JobStatus.Done;
                return this;
            }
        }
    }

    private static long ToMs(DateTimeOffset? time) => time?.ToUnixTimeMilliseconds() ?? -1;

    /// <summary>Returns what takes the place of lines that should come next but are not in the tail, or null.</summary>
    private Action? FindFallback(PrintedLines? next)
    {
        if (Cursor.Line > 0)
        {
            return () => AddGap("any further lines of this attempt are missing", Cursor with { Line = 0 });
        }

        // A handler can store its record while it is still running.
        long? nextLease = next?.Lease ?? (_state is { Holder: not null, Phase: not JobPhase.Exhausted } ? (long?)_state.Lease.Value : null);
        if (record is { } kept && kept.Index > Cursor.Index && !(kept.Index > nextLease) && ToMs(kept.Output.Attempt?.StartedAt) != Cursor.StartedMs)
        {
            return () => AddRecord(kept);
        }

        if (next is null && job.Status == JobStatus.Done && !Cursor.HasLast)
        {
            return () => AddGap("the last attempt has no kept output", Cursor with { HasLast = true });
        }

        return next is null && _state.Attempts > Cursor.Attempt
            ? () => AddGap($"attempt {_state.Attempts} has no kept output", Cursor with { Attempt = _state.Attempts })
            : null;
    }

    /// <summary>Whether the job's last failure is of an attempt that is still to be read.</summary>
    private bool HasFailed(PrintedLines attempt) =>
        attempt.Attempt <= _state.Attempts
        && (_state.Holder is null || _state.Phase == JobPhase.Exhausted || attempt.Lease < (long)_state.Lease.Value);

    private void Begin(long index, DateTimeOffset? startedAt, int attempt, long line)
    {
        if (Cursor.Attempt > 0 && attempt > Cursor.Attempt + 1)
        {
            string skipped = attempt == Cursor.Attempt + 2 ? $"attempt {attempt - 1}" : $"attempts {Cursor.Attempt + 1} to {attempt - 1}";
            AddGap($"the output of {skipped} is missing", Cursor with { Attempt = attempt - 1 });
        }

        bool isFirst = Cursor.Index == 0 && attempt <= 1;
        Cursor = Cursor with { Index = index, StartedMs = ToMs(startedAt), Attempt = attempt, Line = line, HasLast = true };
        if (!isFirst)
        {
            Add(JobLine.Notice, $"attempt {attempt}");
        }
    }

    private void AddLines(PrintedLines printed)
    {
        AddMissing(printed.First - Cursor.Line);
        foreach (string line in printed.Lines.Skip((int)Math.Clamp(Cursor.Line - printed.First, 0, printed.Lines.Count)))
        {
            Add(JobLine.Output, line);
        }

        Cursor = Cursor with { Line = printed.Ended ? 0 : Math.Max(Cursor.Line, printed.Next) };
    }

    private void AddRecord(StoredOutput kept)
    {
        Begin(kept.Index, kept.Output.Attempt?.StartedAt, kept.Output.Attempt?.Number ?? 0, line: 0);
        string[] lines = kept.Output.GetLines();
        AddMissing(lines.Length - RecordLinesMax);
        foreach (string line in lines.TakeLast(RecordLinesMax))
        {
            Add(JobLine.Output, line);
        }

        if (kept.Output.Truncated)
        {
            Add(JobLine.Gap, "a part of the output was not kept");
        }
    }

    private void AddFailure()
    {
        JobNote note = _state.Details;

        // The rest of the error repeats the lines.
        Add(JobLine.Notice, note.Crashes > 0 ? "the worker was lost" : $"failed: {JobError.Summarize(note.LastError.Split('\n')[0])}");
        Cursor = Cursor with { FailedUs = note.FailedUs, HasLast = false };
    }

    private void AddMissing(long count)
    {
        if (count > 0)
        {
            Add(JobLine.Gap, count == 1 ? "1 line is missing" : string.Create(CultureInfo.InvariantCulture, $"{count} lines are missing"));
        }
    }

    private void AddGap(string text, FollowCursor after)
    {
        Cursor = after;
        Add(JobLine.Gap, text);
    }

    private void Add(string kind, string text) => Lines.Add(new JobLine { Kind = kind, Attempt = Cursor.Attempt, Text = text });
}
