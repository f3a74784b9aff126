using System.Management.Automation;
using System.Security.Cryptography;
using Wiber.Admin.Measuring;
using Wiber.Client;
using Wiber.Client.Messages;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Measures the publish throughput and latency of a cluster.</summary>
/// <remarks>
/// Publishes one message per request to a temporary topic, with the specified concurrency, and reports the acknowledgement latency. This is
/// the performance seen by a client that waits for each message. Clients that send batches, as -Batch does, achieve higher
/// throughput.
/// </remarks>
/// <example>
/// <code>Measure-WiberCluster -Count 200</code>
/// Publishes 200 messages with the default settings: 100 bytes each, 8 in flight.
/// </example>
/// <example>
/// <code>1, 16 | ForEach-Object { Measure-WiberCluster -Count 200 -Concurrency $_ }</code>
/// Compares a concurrency of 1 with a concurrency of 16.
/// </example>
[Cmdlet(VerbsDiagnostic.Measure, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberMeasurement))]
public sealed class MeasureWiberClusterCommand : ClusterCommand
{
    /// <summary>Specifies the number of messages to publish. With -Duration, there is no limit unless you specify one.</summary>
    [Parameter]
    [ValidateRange(1, 1_000_000)]
    public int Count { get; set; } = 1_000;

    /// <summary>Specifies the payload size in bytes.</summary>
    [Parameter]
    [ValidateRange(0, 1024 * 1024)]
    public int PayloadBytes { get; set; } = 100;

    /// <summary>Specifies the number of messages in flight at a time.</summary>
    [Parameter]
    [ValidateRange(1, 256)]
    public int Concurrency { get; set; } = 8;

    /// <summary>Specifies the acknowledgement level: Quorum, Leader or None.</summary>
    [Parameter]
    public Acks Acks { get; set; } = Acks.Quorum;

    /// <summary>Specifies the total rate in messages per second. Default: unlimited.</summary>
    [Parameter]
    [ValidateRange(1, 10_000_000)]
    public int? Rate { get; set; }

    /// <summary>
    /// Specifies the number of messages per request. More than one are sent as an encoded batch to partition 0.
    /// </summary>
    [Parameter]
    [ValidateRange(1, MessageBatchLimits.MessagesMax)]
    public int Batch { get; set; } = 1;

    /// <summary>
    /// Specifies how long to publish, in seconds or as a duration such as 30s or 5m. Default: until -Count is reached.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? Duration { get; set; }

    /// <summary>Specifies the topic to publish to. Default: a temporary topic that is deleted afterwards.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Topic { get; set; }

    private int? CountMax => Duration is null || MyInvocation.BoundParameters.ContainsKey(nameof(Count)) ? Count : null;

    internal override void ProcessInput()
    {
        ClusterConnection connection = ConnectToLeader();
        string topic = Topic ?? $"wiber-measure-{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(6))}";
        string action = CountMax is null ? $"Send messages for {Duration}" : $"Send {Count} messages";
        if (!ShouldProcess(Topic is null ? $"temporary topic {topic}" : $"topic {topic}", action))
        {
            return;
        }

        if (Topic is not null)
        {
            Measure(connection, topic);
            return;
        }

        Await(token => connection.Client.CreateTopicAsync(new NewTopic { Topic = topic }, token));
        try
        {
            Measure(connection, topic);
        }
        finally
        {
            // Also when it was stopped half way.
            Await(_ => connection.Client.DeleteTopicAsync(topic, CancellationToken.None));
        }
    }

    private void Measure(ClusterConnection connection, string topic)
    {
        OutgoingMessage message = OutgoingMessage.Binary(RandomNumberGenerator.GetBytes(PayloadBytes));
        OutgoingMessage[] batch = [.. Enumerable.Repeat(message, Batch)];
        long? countMax = CountMax;
        long done = 0;
        var load = new LoadGenerator(
            new LoadOptions
            {
                Producers = Concurrency,
                MessagesPerPublish = Batch,
                MessagesPerSecond = Rate,
                CountMax = countMax,
                Duration = (TimeSpan?)Duration,
            },
            async (_, token) =>
            {
                bool isAcknowledged = await TryPublishAsync(connection.Client, topic, batch, token).ConfigureAwait(false);
                long now = Interlocked.Add(ref done, Batch);
                int percent = countMax is { } max ? (int)Math.Min(now * 100 / max, 100) : -1;
                Progress("Measuring the cluster", $"{now} messages", percent);
                return isAcknowledged;
            });
        Await(load.RunAsync);
        if (load.FailedCount > 0)
        {
            WriteWarning($"{load.FailedCount} of {done} messages were not acknowledged");
        }

        ClusterStatus status = Await(connection.Client.GetClusterStatusAsync);
        WriteObject(new WiberMeasurement
        {
            Cluster = status.Cluster,
            MessageCount = (int)load.AcknowledgedCount,
            FailureCount = (int)load.FailedCount,
            PayloadBytes = PayloadBytes,
            Concurrency = Concurrency,
            Duration = load.Elapsed,
            MessagesPerSecond = Math.Round(load.AcknowledgedCount / load.Elapsed.TotalSeconds, 1),
            P50Ms = Math.Round(load.Latencies.Percentile(0.5).TotalMilliseconds, 2),
            P99Ms = Math.Round(load.Latencies.Percentile(0.99).TotalMilliseconds, 2),
            MaxMs = Math.Round(load.Latencies.Max.TotalMilliseconds, 2),
            Config = connection.ConfigOrAddresses,
        });
    }

    private async Task<bool> TryPublishAsync(
        WiberClient client, string topic, OutgoingMessage[] batch, CancellationToken cancellationToken)
    {
        try
        {
            if (batch is [var single])
            {
                await client.PublishAsync(topic, single, Acks, null, cancellationToken).ConfigureAwait(false);
            }
            else
            {
                await client.PublishBatchAsync(topic, 0, batch, Acks, cancellationToken).ConfigureAwait(false);
            }

            return true;
        }
        catch (WiberApiException)
        {
            // It is counted, and told at the end.
            return false;
        }
    }
}

/// <summary>How fast a cluster acknowledged messages.</summary>
public sealed class WiberMeasurement
{
    /// <summary>The cluster's name.</summary>
    public string? Cluster { get; init; }

    /// <summary>Messages that were acknowledged.</summary>
    public int MessageCount { get; init; }

    /// <summary>Requests that were not, after all retries.</summary>
    public int FailureCount { get; init; }

    /// <summary>Bytes of each payload.</summary>
    public int PayloadBytes { get; init; }

    /// <summary>How many were on their way at a time.</summary>
    public int Concurrency { get; init; }

    /// <summary>How long all of it took.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Messages acknowledged a second.</summary>
    public double MessagesPerSecond { get; init; }

    /// <summary>Half of the messages were acknowledged within so many milliseconds.</summary>
    public double P50Ms { get; init; }

    /// <summary>99 of 100 messages were acknowledged within so many milliseconds.</summary>
    public double P99Ms { get; init; }

    /// <summary>The slowest took so many milliseconds.</summary>
    public double MaxMs { get; init; }

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public required string Config { get; init; }
}
