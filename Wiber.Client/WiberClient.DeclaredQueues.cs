using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Declares a queue on a topic of the same name. Declaring it again changes nothing. If the
    /// policy differs, the result has a warning, which <see cref="WiberClientOptions.Report"/> also receives.
    /// </summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="policy">The values that differ from the defaults, or null.</param>
    /// <param name="runExisting">Whether the messages that the topic already has become jobs.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public async Task<QueueDescription> CreateQueueAsync(
        string queue, QueuePolicy? policy = null, bool runExisting = false, CancellationToken cancellationToken = default)
    {
        QueueDescription declared =
            await DeclareQueueAsync(queue, policy ?? new(), runExisting, replace: false, cancellationToken).ConfigureAwait(false);
        if (declared.Warning is { } warning)
        {
            Report(warning);
        }

        return declared;
    }

    /// <summary>Changes the specified values of a queue's policy, also for running workers. A queue without a policy gets one.</summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<QueueDescription> AlterQueueAsync(string queue, QueuePolicy changes, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(changes);
        return CallQueueAsync(HttpMethod.Patch, queue, "", changes, cancellationToken);
    }

    /// <summary>Gets the topic and policy of a declared queue.</summary>
    /// <exception cref="WiberApiException">No such queue is declared, or the request was rejected or timed out.</exception>
    public Task<QueueDescription> GetQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        CallQueueAsync(HttpMethod.Get, queue, "", policy: null, cancellationToken);

    /// <summary>Starts a job in a declared queue. With the ID of a job that the queue still has, it returns that job.</summary>
    /// <exception cref="WiberApiException">No such queue is declared, or the request was rejected or timed out.</exception>
    public async Task<JobHandle> StartJobAsync(string queue, OutgoingMessage job, CancellationToken cancellationToken = default) =>
        (await StartJobsAsync(queue, [job], cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Starts several jobs like <see cref="StartJobAsync"/>, in fewer requests.</summary>
    /// <exception cref="WiberApiException">No such queue is declared, or the request was rejected or timed out.</exception>
    public async Task<IReadOnlyList<JobHandle>> StartJobsAsync(
        string queue, IReadOnlyList<OutgoingMessage> jobs, CancellationToken cancellationToken = default)
    {
        QueueDescription declared = await GetQueueAsync(queue, cancellationToken).ConfigureAwait(false);
        IReadOnlyList<PublishAnswer> results =
            await PublishJobsAsync(declared, parent: null, jobs, cancellationToken).ConfigureAwait(false);
        return [.. results.Select(result => new JobHandle(this, queue, result))];
    }

    /// <summary>
    /// With <paramref name="replace"/>, an existing queue gets the policy, and the defaults for its omitted values.
    /// </summary>
    internal async Task<QueueDescription> DeclareQueueAsync(
        string queue, QueuePolicy policy, bool runExisting, bool replace, CancellationToken cancellationToken)
    {
        string query = $"?from={(runExisting ? "earliest" : "latest")}{(replace ? "&replace=true" : "")}";
        QueueDescription declared =
            await CallQueueAsync(HttpMethod.Put, queue, query, policy, cancellationToken).ConfigureAwait(false);
        return declared.Warning is { } warning ? declared with { Warning = Reword(warning) } : declared;
    }

    /// <inheritdoc cref="Remedies.For"/>
    internal string Reword(string text) => Remedies.For(_options, text);

    internal void Report(string line) => _options.Report?.Invoke(line);

    /// <summary>
    /// Publishes jobs with quorum acks. Only the queue's route accepts a parent, and stores a delayed job in its topic.
    /// </summary>
    internal Task<IReadOnlyList<PublishAnswer>> PublishJobsAsync(
        QueueDescription queue, ParentJob? parent, IReadOnlyList<OutgoingMessage> jobs, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(jobs);

        // The topic's route is faster, and only it has conditions.
        DateTimeOffset now = Time.GetUtcNow();
        bool NeedsQueueRoute(OutgoingMessage job) =>
            job.Delay > TimeSpan.Zero || job.DeliverAt > now || (queue.HasDelayedMessages && job.Id is not null);

        if (jobs.Any(job => job.ExpectedOffset is not null) || (parent is null && !jobs.Any(NeedsQueueRoute)))
        {
            return parent is null
                ? PublishAsync(queue.Topic, jobs, Acks.Quorum, cancellationToken: cancellationToken)
                : throw new ArgumentException("a job with a parent cannot have an expected offset", nameof(jobs));
        }

        return ClientTelemetry.RecordsSend
            ? ClientTelemetry.SendAsync(queue.Topic, jobs, SendToRouteAsync)
            : SendToRouteAsync(jobs);

        async Task<IReadOnlyList<PublishAnswer>> SendToRouteAsync(IReadOnlyList<OutgoingMessage> messages)
        {
            messages = await CorrectAsync(messages, cancellationToken).ConfigureAwait(false);
            var body = PublishBody.Of(messages);
            string path = $"{QueuePath(queue.Queue)}/jobs{parent?.Query}";
            try
            {
                return await SendNumberedAsync(
                    messages,
                    partition: null,
                    identity => ToMessages(queue.Topic, acks: null, identity, body) with { PathAndQuery = path },
                    attempt => ReadAnswers(attempt.Answer, queue.Topic, messages, encoded: null),
                    cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsOfRequestItself && parent is not null)
            {
                await ThrowIfOlderAsync(RunsVersion, "jobs with a parent", error, cancellationToken).ConfigureAwait(false);
                throw;
            }
        }
    }

    /// <summary>Gets a declared queue for a worker, which may start before the cluster does.</summary>
    internal Task<QueueDescription> WaitForQueueAsync(string queue, CancellationToken cancellationToken) =>
        WaitForClusterAsync(() => GetQueueAsync(queue, cancellationToken), cancellationToken);

    private static string QueuePath(string queue) => $"/v1/queues/{GroupSegment.Encode(queue)}";

    private async Task<QueueDescription> CallQueueAsync(
        HttpMethod method, string queue, string query, QueuePolicy? policy, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        RequireQueues();
        string path = QueuePath(queue) + query;
        byte[] body = policy is null ? [] : JsonSerializer.SerializeToUtf8Bytes(policy, WiberJsonContext.Default.QueuePolicy);
        try
        {
            ApiRequest request = Change(method, path, body) with { Limit = _jobLimit };
            byte[] response = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
            return Read(response, WiberJsonContext.Default.QueueDescription);
        }
        catch (WiberApiException error) when (error.Code == "unknown_path")
        {
            throw NeedsUpgrade(error, "declared queues");
        }
        catch (WiberApiException error) when (error.IsOfRequestItself && (policy?.MaxRunning is not null || query.Contains('&')))
        {
            await ThrowIfOlderAsync(RunsVersion, "replacing a policy, or one with a running limit", error, cancellationToken)
                .ConfigureAwait(false);
            throw;
        }
    }
}
