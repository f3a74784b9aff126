using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api.Groups;

/// <summary>Represents the output that a worker has stored for a job.</summary>
public sealed class JobOutput
{
    internal const int BytesMax = 512 * 1024;
    internal const int StandardErrorBytesMax = MessageBatchLimits.HeaderValueBytesMax;
    internal const string StandardErrorHeader = "wiber-standard-error";
    internal const string TopicSuffix = ".job-output";
    internal const string TruncatedHeader = "wiber-output-truncated";
    internal const string Limits = "a job stores up to 512 KiB, and no output that exceeds the quota of stored bytes";

    /// <summary>The text, followed by the serialized objects. A NUL character precedes each object.</summary>
    internal const string PowerShellType = "application/vnd.wiber.powershell";

    /// <summary>Like <see cref="PowerShellType"/>, with compressed objects. They are in base64, so older readers still show the text.</summary>
    internal const string CompressedPowerShellType = PowerShellType + ".compressed";

    /// <summary>Gets the position of the job.</summary>
    public required JobRange Job { get; init; }

    /// <summary>Gets the output, up to 512 KiB.</summary>
    [JsonPropertyName("payloadBase64")]
    public required ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>Gets the content type, or null.</summary>
    public string? ContentType { get; init; }

    /// <summary>Gets up to 4 KiB of a program's standard error, or null if it has none or <see cref="Payload"/> includes it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? StandardError { get; init; }

    /// <summary>Gets a value indicating whether the worker discarded a part of the output, or the node all of it at a quota.</summary>
    public bool Truncated { get; init; }

    /// <summary>Gets the attempt that produced the output, or null if its worker did not record it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JobAttempt? Attempt { get; init; }

    internal bool IsText => Utf8.IsValid(Payload.Span);

    internal bool HasObjects => ContentType is PowerShellType or CompressedPowerShellType;

    /// <summary>
    /// Returns the output for display: PowerShell objects as their worker described them, a handler's result as JSON, and
    /// binary output in base64.
    /// </summary>
    public string GetText() =>
        !IsText ? Convert.ToBase64String(Payload.Span)
        : JobResultFormat.Read(this) is { } result ? result.Value.GetRawText()
        : HasObjects && Payload.Span.IndexOf((byte)0) is >= 0 and var end ? Encoding.UTF8.GetString(Payload.Span[..end])
        : Encoding.UTF8.GetString(Payload.Span);

    /// <summary>Returns the lines of both streams, as a terminal would show them.</summary>
    internal string[] GetLines() =>
    [
        .. ((string[])[GetText(), StandardError ?? ""]).Where(text => text.Length > 0)
            .SelectMany(text => (text.EndsWith('\n') ? text[..^1] : text).Split('\n')).Select(PlainText.OfLine),
    ];

    /// <summary>The topic whose jobs store their output in a topic, or null.</summary>
    internal static string? FindJobTopic(string topic) =>
        topic.EndsWith(TopicSuffix, StringComparison.Ordinal) ? topic[..^TopicSuffix.Length] : null;

    /// <summary>Why the jobs of a topic cannot store output, or null.</summary>
    internal static string? FindTopicProblem(string topic) =>
        TopicName.TryValidate(topic + TopicSuffix, out string problem) ? null : $"the jobs of this topic cannot store output: {problem}";

    /// <summary>The topic number keeps a recreated topic's jobs from getting the output of earlier ones.</summary>
    internal static string KeyOf(string queue, int topicNumber, int partition, long offset) =>
        string.Create(CultureInfo.InvariantCulture, $"{queue}/{topicNumber}/{partition}/{offset}");
}
