using System.Globalization;
using System.Text.Json;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Pauses a consumer group or queue. Its members finish the messages in flight, and receive no others until it is resumed.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<GroupDescription> PauseGroupAsync(string group, CancellationToken cancellationToken = default) =>
        SetPausedAsync($"{GroupPath(group)}/pause", cancellationToken);

    /// <summary>Resumes a consumer group or queue. The call also succeeds if the group is not paused.</summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<GroupDescription> ResumeGroupAsync(string group, CancellationToken cancellationToken = default) =>
        SetPausedAsync($"{GroupPath(group)}/resume", cancellationToken);

    /// <summary>
    /// Reports the results of a queue member's jobs, and leases more. <see cref="Consuming.GroupConsumer"/> does this for you.
    /// </summary>
    /// <param name="group">The queue name.</param>
    /// <param name="member">The member name.</param>
    /// <param name="lease">The results, and the number of jobs to lease.</param>
    /// <param name="wait">How long the node may wait for a job before responding.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or was not confirmed in time, in which case it is safe to repeat it unchanged.
    /// </exception>
    public Task<LeaseResponse> LeaseAsync(
        string group, string member, LeaseRequest lease, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
        LeaseAsync(group, member, lease, wait, acceptsPartial: false, cancellationToken);

    /// <summary>Leases jobs. A partial lease has only its first message; the other jobs are at the following offsets.</summary>
    internal async Task<LeaseResponse> LeaseAsync(
        string group, string member, LeaseRequest lease, TimeSpan wait, bool acceptsPartial, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(lease);
        string query = string.Create(CultureInfo.InvariantCulture, $"waitMs={(long)wait.TotalMilliseconds}");
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(lease, WiberJsonContext.Default.LeaseRequest);
        ApiRequest request = Change(HttpMethod.Post, $"{MemberPath(group, member)}/leases?{query}", body);
        request = request with
        {
            Timeout = request.Timeout + wait,
            AttemptTimeout = request.AttemptTimeout + wait,
            Wait = wait,
            Headers = acceptsPartial ? AcceptEncoded(";partial=true") : EncodedMessages,
        };
        LeaseResponse response = ReadLease(await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false));
        bool isPartial = acceptsPartial && response is { Messages.Count: 1, Attempts.Count: > 1 };
        return isPartial || response.Messages.Count == response.Attempts.Count ? response : throw NotOfThisApi(null);
    }

    private static LeaseResponse ReadLease(ReadOnlySpan<byte> body)
    {
        bool hasRuns = body is [EncodedAnswer.RunsMark, ..];
        bool isEncoded = EncodedAnswer.TryTakeDocument(ref body, out ReadOnlySpan<byte> document);
        LeaseResponse lease = Read(isEncoded ? document : body, WiberJsonContext.Default.LeaseResponse);
        if (isEncoded && lease.Topic is { } topic)
        {
            lease = lease with { Messages = EncodedAnswer.ReadMessages(topic, body, hasRuns) ?? throw NotOfThisApi(null) };
        }

        return lease;
    }

    private void RequireQueues()
    {
        if (_options.Kafka is not null)
        {
            throw new WiberApiException(
                WiberErrorCodes.NeedsWiber, null, "queue mode requires a Wiber cluster; with Apache Kafka, use a consumer group");
        }
    }

    private async Task<GroupDescription> SetPausedAsync(string path, CancellationToken cancellationToken)
    {
        ApiRequest request = Change(HttpMethod.Post, path, default);
        byte[] body = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return Read(body, WiberJsonContext.Default.GroupDescription);
    }
}
