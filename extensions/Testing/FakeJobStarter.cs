using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Hosting;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Testing;

/// <summary>
/// Records jobs for a unit test, and does not run them. As in a cluster, a repeated ID or a repeated attempt of a parent starts
/// no job twice, and an ID that belongs to another payload is an <see cref="WiberErrorCodes.IdConflict"/>, or for a child a
/// <see cref="WiberErrorCodes.RunConflict"/>. A returned handle has only its <see cref="JobHandle.Published"/>.
/// The methods are thread-safe.
/// </summary>
public sealed class FakeJobStarter : IJobStarter
{
    private static readonly JsonSerializerOptions ContentOptions =
        new() { IncludeFields = true, TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

    // Also the lock of the other fields.
    private readonly List<FakeJob> _jobs = [];

    /// <summary>The jobs by their queue, and their ID or their position among their siblings.</summary>
    private readonly Dictionary<(string Queue, object Identity), (int Offset, object? Content)> _stored = [];

    /// <summary>Each attempt of a parent counts its children without an ID again, for each type.</summary>
    private readonly Dictionary<(string Queue, ParentJob Attempt, Type? Type), int> _positions = [];

    /// <summary>Gets the jobs in the order of their starts.</summary>
    public IReadOnlyList<FakeJob> Jobs
    {
        get
        {
            lock (_jobs)
            {
                return [.. _jobs];
            }
        }
    }

    /// <inheritdoc/>
    public Task<JobHandle> StartAsync<T>(
        string queue,
        T job,
        string? key = null,
        string? id = null,
        TimeSpan? delay = null,
        CancellationToken cancellationToken = default) =>
        StartMessageAsync(queue, new TopicMessage<T>(job) { Key = key, Id = id, Delay = delay }, cancellationToken);

    /// <inheritdoc/>
    public Task<JobHandle> StartMessageAsync<T>(string queue, TopicMessage<T> job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        TimeSpan? delay = job.Delay ?? (job.DeliverAt - DateTimeOffset.UtcNow);
        JobHandle started = Record(queue, job.Value, job.Key, job.Id, delay, parent: null);
        return IdConflicts.FindError([new() { Payload = default, KeepFirst = job.KeepFirst }], [started.Published]) is { } conflict
            ? Task.FromException<JobHandle>(conflict)
            : Task.FromResult(started);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<JobHandle>> StartChildrenAsync<T>(
        string queue,
        string parent,
        IEnumerable<T> jobs,
        Func<T, string?>? key = null,
        Func<T, string?>? id = null,
        CancellationToken cancellationToken = default)
    {
        IReadOnlyList<JobHandle> children = [.. jobs.Select(
            job => Record(queue, job, key?.Invoke(job), id?.Invoke(job), delay: null, new(parent, WaitsForRun: false)))];
        return FailOnConflict(children, children);
    }

    /// <inheritdoc/>
    public Task<JobHandle> StartAfterAsync<T>(
        string queue, string parent, T job, string? id = null, CancellationToken cancellationToken = default)
    {
        JobHandle followUp = Record(queue, job, key: null, id, delay: null, new(parent, WaitsForRun: true));
        return FailOnConflict([followUp], followUp);
    }

    /// <inheritdoc/>
    public Task<QueueJob?> GetJobAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        Task.FromResult(Find(queue, id) is { } job ? Describe(job) : null);

    /// <inheritdoc/>
    public Task<JobResult<TResult>?> GetResultAsync<TResult>(
        string queue, string id, CancellationToken cancellationToken = default) =>
        Task.FromResult<JobResult<TResult>?>(Find(queue, id) switch
        {
            null => null,
            var job when Describe(job).Status != JobStatus.Done => new(job.State, default, job.PermanentError),
            { Result: TResult result } job => new(job.State, result, Error: null),
            _ => throw new InvalidOperationException(
                $"job \"{id}\" of queue {queue} is done, but has no {typeof(TResult).Name} result; set FakeJob.Result"),
        });

    /// <inheritdoc/>
    public Task<int> CancelAsync(string queue, string id, bool wholeRun = false, CancellationToken cancellationToken = default) =>
        Task.FromResult(Change(queue, id, wholeRun, job => Describe(job).CanCancel, JobStatus.Cancelled));

    /// <inheritdoc/>
    public Task<int> RetryAsync(string queue, string id, bool wholeRun = false, CancellationToken cancellationToken = default) =>
        Task.FromResult(Change(
            queue,
            id,
            wholeRun,
            job => Describe(job).Status is var status
                && (status is JobStatus.Dead or JobStatus.Retrying
                    || (status == JobStatus.Postponed && !wholeRun && !job.IsFollowUp)),
            JobStatus.Waiting));

    private static Task<T> FailOnConflict<T>(IEnumerable<JobHandle> children, T result)
    {
        var conflicts = new IdConflicts();
        foreach (JobHandle child in children.Where(each => each.Published.PayloadDiffers))
        {
            conflicts.Add(child.Published.Id);
        }

        return conflicts.ChildProblem is { } problem
            ? Task.FromException<T>(new WiberApiException(WiberErrorCodes.RunConflict, 409, problem))
            : Task.FromResult(result);
    }

    /// <summary>Rejects what every cluster rejects.</summary>
    private static void RequireValid(string queue, OutgoingMessage job)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        if (!TopicName.TryValidate(queue, out _))
        {
            throw new WiberApiException(WiberErrorCodes.UnknownGroup, 404, $"no queue can be named \"{queue}\"; {TopicName.Rule}");
        }

        var batch = new MessageBatchWriter();
        batch.Begin(queue);
        if (!batch.TryAdd(job.ToContent(), out MessageBatchError error))
        {
            throw new WiberApiException("invalid_message", 400, new MessageBatchProblem(error, Position: 0).ToString());
        }
    }

    /// <summary>Returns a value that is equal for payloads with the same content, even if they hold lists.</summary>
    private static object? ReadContent(object? payload)
    {
        try
        {
            return JsonSerializer.Serialize(payload, ContentOptions);
        }
        catch (Exception error)
            when (error is JsonException or ArgumentException or NotSupportedException or InvalidOperationException)
        {
            // The payload needs the application's converters.
            return payload;
        }
    }

    private static QueueJob Describe(FakeJob job) => new()
    {
        Queue = job.Queue,
        Topic = job.Queue,
        State = job.State,
        Id = job.Id,
        Key = job.Key,
        Parent = job.Parent,
        LastError = job.PermanentError,
    };

    private FakeJob? Find(string queue, string id) => Jobs.FirstOrDefault(job => job.Queue == queue && job.Id == id);

    private int Change(string queue, string id, bool wholeRun, Func<FakeJob, bool> canChange, JobStatus status)
    {
        lock (_jobs)
        {
            // A parent precedes its children. It is not among the jobs if the test has created it.
            HashSet<string> run = [ParentJob.NameOf(queue, id)];
            int count = 0;
            foreach (FakeJob job in _jobs)
            {
                string name = ParentJob.NameOf(job.Queue, job.Id);
                if (wholeRun && job.Parent is { } parent && run.Contains(parent))
                {
                    run.Add(name);
                }

                if (run.Contains(name) && canChange(job))
                {
                    job.State = status.ToName();
                    count++;
                }
            }

            return count;
        }
    }

    private JobHandle Record(string queue, object? payload, string? key, string? id, TimeSpan? delay, ParentJob? parent)
    {
        RequireValid(queue, new OutgoingMessage { Payload = default, Id = id, Key = key });
        string? parentName = null;
        if (parent is not null)
        {
            // A running job's name has its lease after the queue.
            (string parentQueue, string parentId) = ParentJob.Split(parent.Name ?? "")
                ?? throw new ArgumentException(
                    $"the parent must be QUEUE/ID or a Message.JobName, but is \"{parent.Name}\"", nameof(parent));
            parentName = ParentJob.NameOf(parentQueue.Split(':')[0], parentId);
            id = id is null ? null : $"{parentId}/{id}";
        }

        Type? type = payload?.GetType();
        object content = (parent is null ? null : type, id is null ? key : null, ReadContent(payload));
        lock (_jobs)
        {
            string storedId = id ?? $"{_jobs.Count + 1}.0";
            object identity = storedId;
            if (id is null && parent is not null)
            {
                int position = _positions[(queue, parent, type)] = _positions.GetValueOrDefault((queue, parent, type)) + 1;
                identity = (parentName, parent.WaitsForRun, type, position);
            }

            bool isNew = _stored.TryAdd((queue, identity), (_jobs.Count, content));
            if (isNew)
            {
                _jobs.Add(new FakeJob(queue, storedId)
                {
                    Payload = payload,
                    Key = key,
                    Delay = delay,
                    Parent = parentName,
                    IsFollowUp = parent is { WaitsForRun: true },
                    State = (delay > TimeSpan.Zero || parent is { WaitsForRun: true } ? JobStatus.Postponed : JobStatus.Waiting)
                        .ToName(),
                });
            }

            (int offset, object? storedContent) = _stored[(queue, identity)];
            return new JobHandle(client: null, queue, new PublishAnswer
            {
                Topic = queue,
                Partition = 0,
                Offset = offset,
                Id = _jobs[offset].Id,
                Duplicate = !isNew,
                Cancelled = parent is null && Describe(_jobs[offset]).Status is JobStatus.Cancelling or JobStatus.Cancelled,
                PayloadDiffers = !Equals(content, storedContent),
            });
        }
    }
}
