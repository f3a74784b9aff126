using System.Buffers;
using System.Security.Cryptography;
using System.Text.Json;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Lists the schedules, sorted by name.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task<IReadOnlyList<Schedule>> GetSchedulesAsync(CancellationToken cancellationToken = default) =>
        CallSchedulesAsync<IReadOnlyList<Schedule>>(
            Get("/v1/schedules", TimeSpan.Zero),
            json => json.GetProperty("schedules").EnumerateArray().Select(each => new Schedule(each)).ToArray(),
            cancellationToken);

    /// <summary>Creates a schedule. The call also succeeds if the schedule exists with the same settings.</summary>
    /// <param name="name">The name of the schedule.</param>
    /// <param name="cron">A cron expression with five fields, or six with the second first; or an interval such as <c>@every 45m</c>.</param>
    /// <param name="topic">The topic to publish to.</param>
    /// <param name="message">The message. It must not have an ID, a timestamp, a delay or an expected offset.</param>
    /// <param name="options">The time zone and other settings, or null for the defaults.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The schedule might still be created.</param>
    /// <exception cref="ArgumentException">The payload does not match its content type, or the message has an expected offset.</exception>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task<Schedule> CreateScheduleAsync(
        string name,
        string cron,
        string topic,
        OutgoingMessage message,
        ScheduleOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (message.ExpectedOffset is not null)
        {
            throw new ArgumentException("the message of a schedule cannot have an expected offset", nameof(message));
        }

        options ??= new ScheduleOptions();
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteString("cron", cron);
            json.WriteString("topic", topic);
            json.WriteString("timeZone", options.TimeZone);
            json.WriteString("missed", options.Missed.ToString().ToLowerInvariant());
            json.WriteBoolean("paused", options.Paused);
            json.WriteBoolean("replace", options.Replace);
            if (options.OwnSkipIfUnfinished is { } skips)
            {
                json.WriteBoolean("skipIfUnfinished", skips);
            }

            json.WritePropertyName("message");
            json.WriteRawValue(PublishBody.Of(message).Bytes.Span, skipInputValidation: true);
            json.WriteEndObject();
        }

        return ChangeScheduleAsync(HttpMethod.Put, SchedulePath(name), body.WrittenMemory, cancellationToken);
    }

    /// <summary>Pauses a schedule. It publishes no occurrence after the call has returned.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task<Schedule> PauseScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeScheduleAsync(HttpMethod.Post, SchedulePath(name) + "/pause", default, cancellationToken);

    /// <summary>Resumes a schedule. The occurrences during the pause are skipped.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task<Schedule> ResumeScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeScheduleAsync(HttpMethod.Post, SchedulePath(name) + "/resume", default, cancellationToken);

    /// <summary>
    /// Publishes the message of a schedule now, even if it is paused or <see cref="PublishAnswer.Overlaps"/> an unfinished run.
    /// Its next occurrence does not change.
    /// </summary>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task<PublishAnswer> RunScheduleAsync(string name, CancellationToken cancellationToken = default) => CallSchedulesAsync(
        Change(HttpMethod.Post, $"{SchedulePath(name)}/run?id={CreateRunSuffix()}", default),
        json => json.Deserialize(WiberJsonContext.Default.PublishAnswer)!,
        cancellationToken);

    /// <summary>Removes a schedule. The messages that it has published stay.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task RemoveScheduleAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync(SchedulePath(name), WiberErrorCodes.UnknownSchedule, cancellationToken);

    /// <summary>Whether a queue has this topic and its name. A caller that may not describe the queue gets false.</summary>
    internal async Task<bool> IsQueueTopicAsync(string topic, CancellationToken cancellationToken)
    {
        try
        {
            return (await GetQueueAsync(topic, cancellationToken).ConfigureAwait(false)).Topic == topic;
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            return false;
        }
    }

    /// <summary>It is short enough for a table, because the IDs of all jobs of a run on request begin with it.</summary>
    private static string CreateRunSuffix() => RandomNumberGenerator.GetHexString(16, lowercase: true);

    private static string SchedulePath(string name) => "/v1/schedules/" + PathSegment(name, "schedule");

    private Task<Schedule> ChangeScheduleAsync(HttpMethod method, string path, ReadOnlyMemory<byte> body, CancellationToken cancellationToken) =>
        CallSchedulesAsync(Change(method, path, body), json => new Schedule(json), cancellationToken);

    private async Task<T> CallSchedulesAsync<T>(ApiRequest request, Func<JsonElement, T> read, CancellationToken cancellationToken)
    {
        try
        {
            byte[] body = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
            return read(JsonSerializer.Deserialize(body, WiberJsonContext.Default.JsonElement));
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException)
        {
            throw NotOfThisApi(error);
        }
    }
}
