using System.Text.Json;
using Wiber.Client.Publishing;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Declares a queue. Declaring it again changes nothing, and fails if the policy or the topic differs.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="policy">The values that differ from the defaults, or null. By default, the topic has the name of the queue.</param>
    /// <param name="runExisting">Whether the messages that the topic already has become jobs. Required if it has any.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public async Task<QueueDescription> CreateQueueAsync(
        string queue, QueuePolicy? policy = null, bool? runExisting = null, CancellationToken cancellationToken = default)
    {
        QueueDescription declared =
            await DeclareQueueAsync(queue, policy ?? new(), runExisting, replace: false, cancellationToken).ConfigureAwait(false);
        if (declared.Warning is { } warning)
        {
            Report(warning);
        }

        return declared;
    }

    /// <summary>Changes the specified values of a queue's policy, also for running workers.</summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<QueueDescription> AlterQueueAsync(string queue, QueuePolicy changes, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(changes);
        return CallQueueAsync(HttpMethod.Patch, queue, "", changes, cancellationToken);
    }

    /// <summary>Gets the topic and policy of a queue.</summary>
    /// <exception cref="WiberApiException">The queue does not exist, or the request was rejected or timed out.</exception>
    public Task<QueueDescription> GetQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        CallQueueAsync(HttpMethod.Get, queue, "", policy: null, cancellationToken);

    /// <summary>
    /// Starts a job in a queue. With the ID and payload of a job that the queue still has, it returns that job. With
    /// another payload, it fails with <see cref="WiberErrorCodes.IdConflict"/>. Concurrent starts share a connection and a commit.
    /// </summary>
    /// <exception cref="WiberApiException">The queue does not exist, or the request was rejected or timed out.</exception>
    public async Task<JobHandle> StartJobAsync(string queue, OutgoingMessage job, CancellationToken cancellationToken = default) =>
        (await StartJobsAsync(queue, [job], cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Starts several jobs like <see cref="StartJobAsync"/>, in fewer requests.</summary>
    /// <exception cref="WiberApiException">The queue does not exist, or the request was rejected or timed out.</exception>
    public async Task<IReadOnlyList<JobHandle>> StartJobsAsync(
        string queue, IReadOnlyList<OutgoingMessage> jobs, CancellationToken cancellationToken = default)
    {
        IReadOnlyList<PublishAnswer> results = await PublishAsync(PublishTarget.Queue(queue), jobs, cancellationToken).ConfigureAwait(false);
        return [.. results.Select(result => new JobHandle(this, queue, result))];
    }

    /// <summary>
    /// With <paramref name="replace"/>, an existing queue gets the policy, and the defaults for its omitted values.
    /// </summary>
    internal async Task<QueueDescription> DeclareQueueAsync(
        string queue, QueuePolicy policy, bool? runExisting, bool replace, CancellationToken cancellationToken)
    {
        string from = runExisting switch { true => "&from=earliest", false => "&from=latest", null => "" };
        string query = $"?replace={(replace ? "true" : "false")}{from}";
        if (replace)
        {
            // The node keeps an omitted rate limit or deadline.
            policy = policy with { RateLimit = policy.RateLimit ?? "0", StartWithinMs = policy.StartWithinMs ?? 0 };
        }

        QueueDescription declared = await CallQueueAsync(HttpMethod.Put, queue, query, policy, cancellationToken).ConfigureAwait(false);
        return declared.Warning is { } warning ? declared with { Warning = Reword(warning) } : declared;
    }

    /// <inheritdoc cref="LibraryRemedies.For"/>
    internal string Reword(string text) => LibraryRemedies.For(_options, text);

    internal void Report(string line) => _options.Report?.Invoke(line);

    internal static string QueuePath(string queue) => $"/v1/queues/{GroupSegment.Encode(queue)}";

    private async Task<QueueDescription> CallQueueAsync(
        HttpMethod method, string queue, string query, QueuePolicy? policy, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        RequireQueues();
        string path = QueuePath(queue) + query;
        byte[] body = policy is null ? [] : JsonSerializer.SerializeToUtf8Bytes(policy, WiberJsonContext.Default.QueuePolicy);
        ApiRequest request = Change(method, path, body) with { Limit = _jobLimit };
        byte[] response = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return Read(response, WiberJsonContext.Default.QueueDescription);
    }
}
