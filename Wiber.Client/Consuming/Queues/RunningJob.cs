using System.Runtime.CompilerServices;
using Wiber.Client.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>A job that was delivered to the application.</summary>
internal sealed class RunningJob(LeasedJob job, bool keepsOutput) : IRunningJob
{
    /// <summary>How long the programs of an attempt have between SIGTERM and SIGKILL.</summary>
    public static readonly TimeSpan StopNoticeMax = TimeSpan.FromSeconds(5);

    public const int PostponeDaysMax = 366;

    private static readonly string Host = Environment.MachineName;

    private PrintedText? _printed;
    private volatile string? _progress;
    private volatile int _endCount;
    private StrongBox<DateTimeOffset>? _startDate;
    private (OutgoingMessage Content, bool IsTruncated)? _output;

    public LeasedJob Job => job;

    public string Queue => job.Session.Queue;

    public long Lease => job.Lease;

    public RunSummary? Run => job.Run;

    public long StartedAt { get; } = job.Session.Time.GetTimestamp();

    public TimeSpan Duration { get; set; }

    /// <summary>Canceled when the job's handler must stop.</summary>
    public CancellationToken Stopping { get; set; }

    /// <summary>Whether the job has a result. With manual acknowledgements, it changes under their lock.</summary>
    public bool IsSettled { get; set; }

    public bool KeepsOutput => keepsOutput;

    public TimeSpan? PolicyTimeLimit => job.Session.Policy?.TimeLimitMs is > 0 and long ms ? TimeSpan.FromMilliseconds(ms) : null;

    public TimeSpan? Postponement { get; private set; }

    public string? PermanentError { get; private set; }

    /// <summary>The exception that ended the attempt, with which its record ends; or null.</summary>
    public string? Trace { get; set; }

    /// <inheritdoc cref="PrintedText.Tail"/>
    public string Tail => _printed?.Tail ?? "";

    /// <summary>One line, which is empty if the attempt has reported nothing.</summary>
    public string Progress => JobError.TakeStart(PlainText.SplitLines(_progress ?? Tail).LastOrDefault() ?? "", JobProgress.CharsMax);

    /// <summary>Whether the application has stopped processing the job.</summary>
    public bool HasEnded => _endCount > 0;

    public TimeSpan StopNotice => job.IsHeld || job.Session.Margin > StopNoticeMax ? StopNoticeMax : job.Session.Margin;

    public static TimeSpan RequirePostponement(TimeSpan delay) => delay < TimeSpan.Zero || delay.TotalDays > PostponeDaysMax
        ? throw new ArgumentException($"a job can be postponed by 0 to {PostponeDaysMax} days, but the delay is {delay}")
        : delay;

    public void Postpone(TimeSpan delay) => Postponement =
        IsSettled ? throw new InvalidOperationException("cannot postpone the job, because its result was already reported")
        : RequirePostponement(delay);

    public void FailPermanently(string reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        PermanentError = IsSettled ? throw new InvalidOperationException("cannot fail the job, because its result was already reported")
            : string.IsNullOrWhiteSpace(reason) ? "the handler failed the job permanently"
            : reason;
    }

    public void Print(ReadOnlySpan<char> text)
    {
        // Most short jobs print nothing, and pay for neither a buffer nor progress reports.
        bool isFirst = _printed is null && Interlocked.CompareExchange(ref _printed, new PrintedText(keepsOutput), null) is null;
        _printed.Add(text);
        if (isFirst)
        {
            job.Session.Progress.Add(this);
            job.Session.Followed.NotePrinted(this);
        }
    }

    public void SetProgress(string? text)
    {
        _progress = text;
        Print([]);
    }

    public void SetOutput(OutgoingMessage output, bool isTruncated)
    {
        Validate(output);
        _output = (output, isTruncated);
    }

    /// <summary>Ends the progress reports, and the lines for followers.</summary>
    public void End()
    {
        if (Interlocked.Increment(ref _endCount) == 1)
        {
            job.Session.Followed.NoteEnded(this);
        }

        if (_printed is not null)
        {
            job.Session.Progress.Remove(this);
        }
    }

    public async Task StoreOutputAsync(OutgoingMessage output, CancellationToken cancellationToken)
    {
        Validate(output);
        if (IsSettled)
        {
            throw new InvalidOperationException("cannot store the job's output, because its result was already reported");
        }

        // The caller may reuse its buffer before the attempt is recorded.
        _output = (new OutgoingMessage { Payload = output.Payload.ToArray(), ContentType = output.ContentType }, false);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(job.Session.Ended, Stopping, cancellationToken);
        job.Message.Timer?.Pause();
        try
        {
            await job.Session.Records.StoreAsync(job, ToRecord(hasFailed: false), isDone: false, stop.Token)
                .ConfigureAwait(false);
        }
        finally
        {
            job.Message.Timer?.Resume();
        }
    }

    /// <summary>Describes the attempt up to now.</summary>
    public JobOutput ToRecord(bool hasFailed)
    {
        TimeSpan elapsed = job.Session.Time.GetElapsedTime(StartedAt);
        (ReadOnlyMemory<byte> payload, bool isTruncated) =
            _output is { } set ? (set.Content.Payload, set.IsTruncated)
            : Trace is null ? _printed?.Encode() ?? default
            : (_printed ?? new PrintedText(keepsOutput: false)).Encode(Trace);
        return new JobOutput
        {
            Job = job.ToRange(),
            Payload = payload,
            ContentType = _output?.Content.ContentType,
            StandardError = _output?.Content.Headers?.GetValueOrDefault(JobOutput.StandardErrorHeader),
            Truncated = isTruncated,
            Attempt = new JobAttempt
            {
                Number = job.Attempt,
                StartedAt = FindStartDate(),
                DurationMs = (long)elapsed.TotalMilliseconds,
                Host = Host,
                ProcessId = Environment.ProcessId,
                Failed = hasFailed,
            },
        };
    }

    /// <inheritdoc cref="LineTail.Read"/>
    public PrintedLines ReadLines(long from, bool hasEnded)
    {
        (long first, string[] lines) = _printed?.End.Read(from, hasEnded) ?? (1, []);
        return new PrintedLines
        {
            Job = job.ToRange(),
            Lease = job.Lease,
            Attempt = job.Attempt,
            StartedAt = FindStartDate(),
            First = first,
            Lines = lines,
            Ended = hasEnded,
        };
    }

    /// <summary>It is computed once, because it matches the attempt's lines with its record.</summary>
    private DateTimeOffset FindStartDate()
    {
        if (_startDate is null)
        {
            TimeProvider time = job.Session.Time;
            Interlocked.CompareExchange(ref _startDate, new(time.GetUtcNow() - time.GetElapsedTime(StartedAt)), null);
        }

        return _startDate.Value;
    }

    /// <summary>The session would retry invalid output indefinitely.</summary>
    private void Validate(OutgoingMessage output)
    {
        ArgumentNullException.ThrowIfNull(output);
        if (JobOutput.FindTopicProblem(job.Message.Topic) is { } problem)
        {
            throw new InvalidOperationException(problem);
        }

        if (output.Payload.Length > JobOutput.BytesMax)
        {
            throw new ArgumentException(
                $"the output has {output.Payload.Length} bytes, which exceeds the limit of {JobOutput.BytesMax}; store a reference to it");
        }

        if (output.ContentType is { } type && (type.Length is 0 or > MessageBatchLimits.ContentTypeBytesMax || type.Any(c => c is < ' ' or > '~')))
        {
            throw new ArgumentException($"a content type must have 1 to {MessageBatchLimits.ContentTypeBytesMax} printable ASCII characters");
        }
    }
}
