using System.Text;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Jobs;

/// <summary>Combines the state of a queue's jobs with their messages, for one request.</summary>
internal sealed class JobReader(MessageBroker broker, ClockSynchronizer clocks, ProgressTable progress, Caller caller, string queue)
{
    /// <summary>Messages per read.</summary>
    public const int ReadCount = 128;

    private const int PreviewBytes = 200;

    private const int LongPreviewBytes = 4 << 10;

    /// <summary>A page ends at this amount of read messages. At twice the amount, given jobs are described without them.</summary>
    public const long ReadBytesMax = 64 << 20;

    private readonly Dictionary<JobId, JobMessage?> _messages = [];
    private readonly AttemptReader _attempts = new(broker, caller, queue);
    private readonly Lazy<DateTimeOffset?> _rateLimitEnd = new(() => broker.Jobs.FindPolicy(queue) is { Rate.IsLimit: true }
        ? QueueDocuments.FindRateLimitEnd(broker, queue, broker.Groups.DescribeGroup(queue)?.Jobs, clocks)
        : null);

    private long _readBytes;

    public string Queue => queue;

    public RunReader Runs { get; } = new(broker, clocks, caller);

    public AttemptReader Attempts => _attempts;

    public DateTimeOffset Now => clocks.ToCalendar(clocks.Timestamp).Date;

    public long ReadBytes => _readBytes + _attempts.ReadBytes;

    public bool IsSpent => ReadBytes >= ReadBytesMax;

    private bool CanRead => ReadBytes < 2 * ReadBytesMax;

    /// <exception cref="ProblemException">There is no such queue.</exception>
    public T Read<T>(Func<JobFinder, T> find) => broker.Jobs.TryFindJobs(queue, find, out T result)
        ? result
        : throw new ProblemException(QueueRules.NotQueue(broker, caller, queue));

    /// <summary>An empty page would suggest an idle queue. The error names only a topic that the caller may see.</summary>
    /// <exception cref="ProblemException">There is no such queue, or the caller may read none of its topics.</exception>
    public void RequireReadableTopic()
    {
        string[] topics = [.. Read(jobs => jobs.ListTopics()).Select(broker.FindTopicName).OfType<string>()];
        if (!topics.Any(topic => caller.May(ClientAction.ReadTopic, topic))
            && topics.FirstOrDefault(topic => caller.May(ClientAction.DescribeTopic, topic)) is { } visible)
        {
            caller.Require(ClientAction.ReadTopic, visible);
        }
    }

    /// <summary>The name of a job for people.</summary>
    public string FindName(string topic, FoundJob job) => JobNames.Of(
        FindMessage(topic, job)?.Id,
            new JobRange { Topic = topic, Partition = job.Id.Partition.Partition, Offset = job.Id.Offset });

    /// <summary>Whether the caller may see what the jobs of a topic have printed, which includes their progress.</summary>
    public bool MayReadOutput(string topic) => caller.May(ClientAction.ReadTopic, topic + JobOutput.TopicSuffix);

    /// <summary>The part of a job's <see cref="JobNote.StoredError"/> that the caller may see.</summary>
    public string ReadError(string topic, FoundJob job)
    {
        string error = job.State?.Details.StoredError ?? "";
        return MayReadOutput(topic) ? error : JobError.OmitOutput(error);
    }

    /// <summary>The part of a job's <see cref="JobNote.LastError"/> that the caller may see, or null if it has none.</summary>
    public string? FindLastError(string topic, FoundJob job) =>
        ReadError(topic, job) is [_, ..] error ? error.Replace(JobFailure.DetailSeparator, "\n", StringComparison.Ordinal) : null;

    /// <summary>Describes a failed job as a cause with one job. Errors are different causes even if the difference is hidden.</summary>
    public JobCause DescribeCause(string topic, FoundJob job)
    {
        JobState state = job.State!.Value;
        JobMessage? message = FindMessage(topic, job);
        var cause = ErrorCause.Of(state.Details.StoredError, message);
        ErrorCause shown = MayReadOutput(topic) ? cause : ErrorCause.Of(ReadError(topic, job), message);
        DateTimeOffset? failedAt = ToTime(state.FailedUs);
        return new JobCause
        {
            Id = cause.Id,
            Queue = queue,
            Text = shown.Text,
            Location = shown.Location,
            Count = 1,
            FirstFailedAt = failedAt,
            LastFailedAt = failedAt,
            Job = FindName(topic, job),
            Error = FindLastError(topic, job),
            AsOf = state.FailedUs ?? 0,
        };
    }

    /// <summary>Finds a job in a topic that the caller may read.</summary>
    public FoundJob Find(string topic, JobId id)
    {
        if (broker.FindTopicName(id.Partition.Topic) != topic)
        {
            return new FoundJob(id, JobStatus.Unknown, null);
        }

        // Read before the state, so that a job whose message is removed when it is done does not appear as removed.
        bool isDeleted = broker.IsDeleted(topic, id.Partition.Topic, id.Partition.Partition, id.Offset);
        bool isTrimmed = id.Offset < broker.FindBounds(topic, id.Partition.Partition)?.FirstOffset;
        FoundJob job = Read(jobs => jobs.Find(id));
        return job.State is not null ? job
            : job.Id != id ? Find(topic, job.Id)
            : job.Status == JobStatus.Waiting && (isDeleted || isTrimmed)
                ? job with { Status = isDeleted ? JobStatus.Cancelled : JobStatus.Unknown }
            : FindMessage(id, isLetter: false) is { IsForOtherGroup: true } ? job with { Status = JobStatus.Unknown }
            : job;
    }

    /// <summary>Whether a position has the number of another topic. Rights are checked by name, so nothing of that job may be revealed.</summary>
    public bool IsForeign(string topic, JobId id) => broker.FindTopicName(id.Partition.Topic) is { } name && name != topic;

    /// <summary>The job's message, or its dead letter if the message was removed; otherwise null.</summary>
    public JobMessage? FindMessage(string topic, FoundJob job) =>
        broker.FindTopicName(job.Id.Partition.Topic) != topic ? null
        : FindMessage(job.Id, isLetter: false) ?? (job.State?.Details.Link is { } letter ? FindMessage(letter, isLetter: true) : null);

    /// <param name="topic">The job's topic.</param>
    /// <param name="job">The job.</param>
    /// <param name="isChanged">Whether the request changed it. To clients, a wait in the response to a retry means a rejection.</param>
    public QueueJob Describe(string topic, FoundJob job, bool isChanged = false)
    {
        JobMessage? message = FindMessage(topic, job);
        JobState state = job.State ?? default;
        JobNote note = state.Details;
        JobAttempt? attempt = CanRead ? _attempts.Find(topic, job) : null;
        string? client = state.Holder is { } holder ? Read(jobs => jobs.FindMember(holder)?.Client) : note.Client;
        bool showsOutput = MayReadOutput(topic);
        bool isDelayed = job.Status is JobStatus.Retrying or JobStatus.Postponed;
        (string? parent, RunSummary? run, int? followUpLevel) = IsForeign(topic, job.Id) ? default : Runs.DescribeMember(queue, job.Id);
        return new QueueJob
        {
            Queue = queue,
            Topic = topic,
            TopicNumber = job.Id.Partition.Topic,
            Partition = job.Id.Partition.Partition,
            Offset = job.Id.Offset,
            State = job.Status.ToName(),
            Id = message?.Id,
            Key = message?.Key is { } key ? Encoding.UTF8.GetString(key) : null,
            Preview = message?.Preview,
            LongPreview = note.LastError.Length > 0 ? message?.LongPreview : null,
            Attempts = job.Status == JobStatus.Done
                ? attempt?.Number ?? 0
                : state.Attempts + (state is { Holder: not null, Phase: not JobPhase.Exhausted } ? 1 : 0),
            Worker = state.Holder ?? (note.Worker.Length > 0 ? note.Worker : null),
            Since = ToTime(
                state is { Holder: not null } or { IsRecord: true, Phase: not JobPhase.Done }
                    ? state.TimeUs
                    : message?.TimestampUs),
            NextRetry = state.IsDeferred
                ? state.TimeUs > JobState.ElapsedUs ? new CalendarTime(state.TimeUs).Date : null
                : isDelayed ? clocks.ToCalendar(state.Time).Date : null,
            ChangedBy = note.ChangedBy.Length > 0 ? note.ChangedBy : null,
            ChangedAt = ToTime(note.ChangedUs),
            LastError = FindLastError(topic, job) is { } error
                ? JobError.Append(error, showsOutput ? progress.FindBeforeCrash(queue, job) : null)
                : null,
            Client = string.IsNullOrEmpty(client) ? null : client,
            FailedAt = ToTime(state.FailedUs),
            Progress = showsOutput ? progress.Find(queue, job) : null,
            LastAttempt = attempt,
            Parent = parent,
            WaitsFor = state.IsHeld && !isChanged ? parent : null,
            RateLimitedUntil = job.Status == JobStatus.Waiting ? _rateLimitEnd.Value : null,
            FollowUpLevel = followUpLevel,
            Run = run,
        };
    }

    /// <summary>Keeps a summary of messages that were read, so that they are not read again.</summary>
    public void Add(string topic, TopicPartition partition, IReadOnlyList<StoredMessage> messages, bool areLetters = false)
    {
        foreach (StoredMessage stored in messages)
        {
            _messages[new JobId(partition, stored.Offset)] = Summarize(topic, stored, areLetters);
        }
    }

    public JobMessage Summarize(string topic, StoredMessage stored, bool isLetter)
    {
        MessageView message = stored.Open();
        _readBytes += stored.Bytes;
        return new JobMessage(
            isLetter
                ? MessageHeader.ToTexts(message.Headers.ToArray()).GetValueOrDefault(DeadLetterHeaders.Id)
                : SentBackMark.FindProducerId(message, topic) ?? stored.Place.ToString(),
            message.Has(MessageFields.Key) ? message.Key.ToArray() : null,
            Decode(message.Payload, PreviewBytes),
            message.Payload.Length > PreviewBytes ? Decode(message.Payload, LongPreviewBytes, ellipsis: "…") : null,
            stored.LogTimeUs,
            SentBackMark.FindAddressee(message, topic) is { } addressee && addressee != queue);
    }

    public DateTimeOffset? ToTime(long? timeUs) => timeUs > 0 ? clocks.FindDate(new Timestamp(timeUs.Value)).Date : null;

    private static string Decode(ReadOnlySpan<byte> payload, int bytesMax, string ellipsis = "")
    {
        Span<char> text = stackalloc char[Math.Min(payload.Length, bytesMax)];
        bool isWhole = payload.Length <= bytesMax;
        Utf8.ToUtf16(payload[..text.Length], text, out _, out int chars, isFinalBlock: isWhole);
        return string.Concat(text[..chars], isWhole ? "" : ellipsis);
    }

    private JobMessage? FindMessage(JobId id, bool isLetter)
    {
        (int number, int partition) = id.Partition;
        if (CanRead && _messages.TryAdd(id, null)
            && broker.FindTopicName(number) is { } topic
            && id.Offset >= broker.FindBounds(topic, partition)?.FirstOffset
            && !broker.IsDeleted(topic, number, partition, id.Offset))
        {
            // Read ahead only for consecutive jobs.
            int count = _messages.ContainsKey(id with { Offset = id.Offset - 1 }) ? ReadCount : 1;
            Add(topic, id.Partition, broker.FindOriginals(topic, partition, id.Offset, count), isLetter);
        }

        return _messages.GetValueOrDefault(id);
    }
}

/// <summary>The part of a message that describes its job.</summary>
internal sealed record JobMessage(string? Id, byte[]? Key, string Preview, string? LongPreview, long TimestampUs, bool IsForOtherGroup);
