using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Reading;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Lists the topics.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public Task<IReadOnlyList<TopicDescription>> GetTopicsAsync(CancellationToken cancellationToken = default) =>
        ListTopicsAsync(_options.MetadataConsistency, cancellationToken);

    internal async Task<IReadOnlyList<TopicDescription>> ListTopicsAsync(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        byte[] answer = await _sender.SendAsync(GetMetadata("/v1/topics", consistency), cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.TopicList).Topics;
    }

    /// <summary>Describes a topic.</summary>
    /// <exception cref="WiberApiException">The topic does not exist, or no node responded in time.</exception>
    public async Task<TopicDescription> GetTopicAsync(string topic, CancellationToken cancellationToken = default)
    {
        byte[] answer = await _sender.SendAsync(GetMetadata(TopicPath(topic)), cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.TopicDescription);
    }

    /// <summary>
    /// Creates a topic, and completes when the change is committed. The call also succeeds if the topic exists with the same
    /// settings.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// The topic exists with different settings (<c>topic_exists</c>), a setting is invalid, or the request was not confirmed
    /// in time.
    /// </exception>
    public Task<TopicDescription> CreateTopicAsync(NewTopic topic, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return ChangeTopicAsync(HttpMethod.Post, "/v1/topics", topic, WiberJsonContext.Default.NewTopic, cancellationToken);
    }

    /// <summary>
    /// Changes the settings of a topic, and completes when the change is committed. Settings that are null are left unchanged.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<TopicDescription> AlterTopicAsync(
        string topic, TopicSettings changes, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(changes);
        return ChangeTopicAsync(
            HttpMethod.Patch, TopicPath(topic), changes, WiberJsonContext.Default.TopicSettings, cancellationToken);
    }

    /// <summary>Deletes a topic and all its messages, and completes when the change is committed.</summary>
    /// <exception cref="WiberApiException">The topic does not exist, or the request was not confirmed in time.</exception>
    public Task DeleteTopicAsync(string topic, CancellationToken cancellationToken = default) =>
        DeleteAsync(TopicPath(topic), WiberErrorCodes.UnknownTopic, cancellationToken);

    /// <summary>
    /// Deletes one message, and completes when the change is committed. Reads no longer return the message. Other offsets do
    /// not change, and its ID remains in use for deduplication.
    /// </summary>
    /// <exception cref="WiberApiException">The message does not exist, or the request was not confirmed in time.</exception>
    public Task DeleteMessageAsync(
        string topic, int partition, long offset, CancellationToken cancellationToken = default)
    {
        string path = string.Create(CultureInfo.InvariantCulture, $"{TopicPath(topic)}/messages/{offset}?partition={partition}");
        return DeleteAsync(path, WiberErrorCodes.UnknownMessage, cancellationToken);
    }

    private ApiRequest GetMetadata(string pathAndQuery, ReadConsistency? consistency = null) => Get(pathAndQuery, TimeSpan.Zero) with
    {
        Headers = (consistency ?? _options.MetadataConsistency) == ReadConsistency.Local ? ReadBarrier.LocalHeaders : null,
    };

    private Task<TopicDescription> ChangeTopicAsync<T>(
        HttpMethod method, string path, T body, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        ChangeAsync(method, path, body, type, WiberJsonContext.Default.TopicDescription, cancellationToken);

    /// <summary>Deletes what may be gone already, if an attempt that had no answer did it.</summary>
    private async Task DeleteAsync(string path, string goneCode, CancellationToken cancellationToken) => await _sender.SendAsync(
        Change(HttpMethod.Delete, path, default) with { DoneCode = goneCode }, cancellationToken).ConfigureAwait(false);

    /// <summary>A request that the leader answers when its change is committed.</summary>
    private ApiRequest Change(HttpMethod method, string path, ReadOnlyMemory<byte> body) => new()
    {
        Method = method,
        PathAndQuery = path,
        Body = body,
        ContentType = "application/json",
        Timeout = _options.CallTimeout,
        AttemptTimeout = _options.AttemptTimeout + CommitTime,
    };
}
