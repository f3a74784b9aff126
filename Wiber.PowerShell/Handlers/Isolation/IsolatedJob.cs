using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>The job of an isolated process. It forwards the script's requests to the worker, which holds the lease.</summary>
internal sealed class IsolatedJob : IRunningJob
{
    private readonly Reporter _report;

    private IsolatedJob(string queue, BinaryReader reader, Reporter report)
    {
        (Queue, Lease, KeepsOutput, _report) = (queue, reader.ReadInt64(), reader.ReadBoolean(), report);
        Run = reader.ReadOptional() is { } run ? JsonSerializer.Deserialize(run, WiberJsonContext.Default.RunSummary) : null;
    }

    public string Queue { get; }

    public long Lease { get; }

    public RunSummary? Run { get; }

    public TimeSpan? Postponement { get; private set; }

    public string? PermanentError { get; private set; }

    public bool KeepsOutput { get; }

    /// <summary>The worker enforces it.</summary>
    public TimeSpan? PolicyTimeLimit => null;

    public TimeSpan StopNotice { get; set; } = ProcessTree.Notice;

    /// <summary>Writes a message and its job, for <see cref="ReadMessage"/>.</summary>
    public static void WriteMessage(BinaryWriter writer, WiberGroupMessage message)
    {
        Message stored = message.Stored;
        writer.Write(JsonSerializer.Serialize(stored, WiberJsonContext.Default.Message));
        writer.Write(stored.Attempt);
        writer.WriteOptional(stored.Job?.Queue);
        if (stored.Job is { } job)
        {
            writer.Write(job.Lease);
            writer.Write(job.KeepsOutput);
            writer.WriteOptional(job.Run is { } run ? JsonSerializer.Serialize(run, WiberJsonContext.Default.RunSummary) : null);
        }

        writer.Write(message.Config);
        writer.Write(message.Group);
        writer.Write(message.Member);
    }

    public static WiberGroupMessage ReadMessage(BinaryReader reader, bool asJson, Reporter report)
    {
        Message stored = ParseMessage(reader.ReadString());
        stored.Attempt = reader.ReadInt32();
        stored.Origin = reader.ReadOptional() is { } queue ? new IsolatedJob(queue, reader, report) : null;
        return new WiberGroupMessage(stored, asJson, reader.ReadString(), reader.ReadString(), reader.ReadString(), commit: null);
    }

    public void Postpone(TimeSpan delay) => _report(ReportKind.Postponement, $"{Postponement = RunningJob.RequirePostponement(delay):c}");

    public void FailPermanently(string reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        _report(ReportKind.PermanentError, PermanentError = reason);
    }

    public void Print(ReadOnlySpan<char> text) => _report(ReportKind.Print, text.ToString());

    public void SetProgress(string? text) => _report(ReportKind.Progress, text);

    public void SetOutput(OutgoingMessage output, bool isTruncated) => throw WorkerStoresOutput();

    public Task StoreOutputAsync(OutgoingMessage output, CancellationToken cancellationToken) => throw WorkerStoresOutput();

    /// <summary>The serializer's metadata would be half of all the code that the process compiles for an empty script.</summary>
    private static Message ParseMessage(string text)
    {
        JsonElement json = JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = int.MaxValue }).RootElement;
        if (Find("headerList") is not null || Find("keyBase64") is not null)
        {
            return json.Deserialize(WiberJsonContext.Default.Message)!;
        }

        return new Message
        {
            Topic = json.GetProperty("topic").GetString()!,
            Partition = json.GetProperty("partition").GetInt32(),
            Offset = json.GetProperty("offset").GetInt64(),
            Id = Find("id")?.GetString(),
            IdIsExplicit = Find("idIsExplicit") is not null,
            Key = Find("key")?.GetString(),
            Sender = Find("sender")?.GetString(),
            Recipient = Find("recipient")?.GetString(),
            Headers = Find("headers")?.EnumerateObject().ToDictionary(each => each.Name, each => each.Value.GetString()!),
            ContentType = Find("contentType")?.GetString(),
            Payload = json.GetProperty("payload"),
            Encoding = Find("encoding")?.GetString(),
            IsPayloadNull = Find("payloadIsNull") is not null,
            Timestamp = Find("timestamp")?.GetDateTimeOffset(),
            TimestampBoundMs = Find("timestampBoundMs")?.GetDouble(),
            ClientTimestamp = Find("clientTimestamp")?.GetDateTimeOffset(),
            CorrectedTimestamp = Find("correctedTimestamp")?.GetDateTimeOffset(),
            CorrectedBoundMs = Find("correctedBoundMs")?.GetDouble(),
            Late = Find("late")?.GetBoolean(),
            Hlc = Find("hlc"),
            Term = Find("term")?.GetInt64(),
        };

        JsonElement? Find(string name) => json.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null
            ? value
            : null;
    }

    private static NotSupportedException WorkerStoresOutput() => new("the worker stores the output of an isolated process");
}
