using System.Management.Automation;
using Wiber.Admin.Queues;
using Wiber.Client.Messages;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Topics;

/// <summary>A cmdlet that says how topics are kept.</summary>
public abstract class TopicSettingsCommand : ClusterCommand
{
    /// <summary>
    /// Specifies the number of partitions. Messages are distributed by key. The number can be increased later, but not decreased. Default:
    /// unchanged, or for a new topic the value in cluster.toml (initially 1).
    /// </summary>
    [Parameter]
    [Alias("PartitionCount")]
    [ValidateRange(1, 256)]
    public int? Partitions { get; set; }

    /// <summary>
    /// Deletes messages older than this duration, which needs a unit, as in 12h or 7d. 0 means no limit. Default: unchanged, or 0 for a
    /// new topic.
    /// </summary>
    [Parameter]
    [AgeTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Retention { get; set; }

    /// <summary>
    /// Deletes the oldest messages of a partition once the newer ones reach this size, such as 10GB. 0 means no limit. Default: unchanged,
    /// or 0 for a new topic.
    /// </summary>
    [Parameter]
    [ValidateRange(0, long.MaxValue)]
    public long? RetentionBytes { get; set; }

    /// <summary>
    /// Keeps this many of the most recent messages in each partition. 0 means no limit. Default: unchanged, or 0 for a new topic.
    /// </summary>
    [Parameter]
    [ValidateRange(0, long.MaxValue)]
    public long? RetentionMessages { get; set; }

    /// <summary>Specifies the maximum payload size in bytes, up to 1MB. Default: unchanged, or 1MB for a new topic.</summary>
    [Parameter]
    [ValidateRange(1, MessageBatchLimits.PayloadBytesMax)]
    public int? MessageBytesMax { get; set; }

    /// <summary>
    /// Specifies the acknowledgement level for publishes that do not specify one: Quorum, Leader or None. Default: unchanged, or Quorum for
    /// a new topic.
    /// </summary>
    [Parameter]
    public Acks? Acks { get; set; }

    /// <summary>
    /// Keeps the latest message of each key. Retention limits apply only if you specify them with this parameter. -Compact:$false
    /// disables compaction.
    /// </summary>
    [Parameter]
    public SwitchParameter Compact { get; set; }

    /// <summary>
    /// Deletes messages once every queue and group has finished them, and not before. Retention limits then keep finished messages.
    /// -DeleteFinished:$false disables this.
    /// </summary>
    [Parameter]
    public SwitchParameter DeleteFinished { get; set; }

    /// <summary>
    /// Keeps the tombstones of a compacted topic for at least this long. Default: unchanged, or 1d for a new topic.
    /// </summary>
    [Parameter]
    [AgeTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? TombstoneRetention { get; set; }

    /// <summary>
    /// Keeps every message of a compacted topic for at least this long. Default: unchanged, or 0 for a new topic.
    /// </summary>
    [Parameter]
    [AgeTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? CompactionLag { get; set; }

    /// <summary>
    /// Specifies the hash that maps keys to partitions: Crc32C, Murmur2 (Java's Kafka producer) or Crc32 (librdkafka). Default:
    /// unchanged, or Crc32C for a new topic.
    /// </summary>
    [Parameter]
    public KeyHashKind? KeyHash { get; set; }

    /// <summary>Receives the pipeline object, whose properties supply omitted settings. Do not specify this parameter directly.</summary>
    [Parameter(ValueFromPipeline = true, DontShow = true)]
    public object? PipelineObject { get; set; }

    /// <exception cref="CommandException">A column says what is no such setting.</exception>
    internal TopicSettings ReadSettings()
    {
        var settings = new TopicSettings
        {
            Partitions = Partitions ?? ReadPartitions(),
            CleanupPolicy = FindColumn(nameof(WiberTopic.CleanupPolicy))?.ToString(),
            RetentionMs = ReadAgeMs(nameof(Retention), Retention),
            RetentionBytes = RetentionBytes ?? ReadColumn<long>(nameof(RetentionBytes)),
            RetentionMessages = RetentionMessages ?? ReadColumn<long>(nameof(RetentionMessages)),
            MessageBytesMax = MessageBytesMax ?? ReadColumn<int>(nameof(MessageBytesMax)),
            Acks = (Acks ?? ReadColumn<Acks>(nameof(Acks)))?.ToString().ToLowerInvariant(),
            KeyHash = (KeyHash ?? ReadColumn<KeyHashKind>(nameof(KeyHash)))?.ToString().ToLowerInvariant(),
            DeleteFinished = ReadSwitch(nameof(DeleteFinished), DeleteFinished),
            TombstoneRetentionMs = ReadAgeMs(nameof(TombstoneRetention), TombstoneRetention),
            CompactionLagMs = ReadAgeMs(nameof(CompactionLag), CompactionLag),
        };
        return ReadSwitch(nameof(Compact), Compact) is { } isCompact
            ? settings with { CleanupPolicy = isCompact ? CleanupPolicies.CompactWith(settings) : CleanupPolicies.Delete }
            : settings;
    }

    private long? ReadAgeMs(string name, object? argument) =>
        (argument ?? FindColumn(name)) is { } age ? (long)AgeTransformationAttribute.Read(age).TotalMilliseconds : null;

    private bool? ReadSwitch(string name, bool isPresent) =>
        MyInvocation.BoundParameters.ContainsKey(name) ? isPresent : ReadColumn<bool>(name);

    /// <summary>The Partitions property of a topic is a list, of which Export-Csv writes the type name.</summary>
    private int? ReadPartitions() => ReadColumn<int>(nameof(WiberTopic.PartitionCount)) is { } count
        && !int.TryParse(FindColumn(nameof(Partitions))?.ToString(), out _)
            ? count
            : ReadColumn<int>(nameof(Partitions));

    /// <summary>A piped topic is a template for a new one. Set-WiberTopic must not write its settings back: they may be stale.</summary>
    private object? FindColumn(string name) => Argument.Base(PipelineObject) is PSCustomObject
        || (Argument.Base(PipelineObject) is WiberTopic && this is NewWiberTopicCommand)
            ? Piped?.Find(name)
            : null;

    private T? ReadColumn<T>(string name)
        where T : struct
    {
        object? value = FindColumn(name);

        // PowerShell converts every text to true, even "False".
        return value is null ? null
            : typeof(T) == typeof(bool) && bool.TryParse(value.ToString(), out bool flag) ? (T)(object)flag
            : typeof(T) != typeof(bool) && LanguagePrimitives.TryConvertTo(value, out T read) ? read
            : throw CommandException.InvalidArgument(
                $"\"{value}\" is not a valid value for {name}", $"See Get-Help New-WiberTopic -Parameter {name}.", value);
    }
}

/// <summary>Creates topics.</summary>
/// <remarks>
/// Returns when the change is committed. The cmdlet succeeds if the topic already exists with the same settings. Publishing to a topic also
/// creates it, unless [topics] auto_create is disabled in cluster.toml, so you need this cmdlet only for non-default settings.
///
/// A piped topic, or a row that Export-Csv wrote for one, supplies all settings. Specify -Config to create it in another cluster.
/// </remarks>
/// <example>
/// <code>New-WiberTopic invoices -Partitions 6 -Retention 7d</code>
/// Creates a topic with six partitions that retains messages for a week.
/// </example>
/// <example>
/// <code>'eu', 'us' | ForEach-Object { New-WiberTopic "sales-$_" -RetentionMessages 100000 }</code>
/// Creates two topics that retain the last 100,000 messages of each partition.
/// </example>
/// <example>
/// <code>New-WiberTopic customers -Compact</code>
/// Creates a topic that keeps the latest message of each key.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberTopic", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberTopic))]
public sealed class NewWiberTopicCommand : TopicSettingsCommand
{
    /// <summary>Specifies the topic names: 1 to 249 letters, digits, dots, underscores, colons and hyphens.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name")]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string[] Topic { get; set; } = [];

    internal override void ProcessInput()
    {
        RejectRowOfOtherCluster();
        ClusterConnection connection = Connect();
        TopicSettings settings = ReadSettings();
        foreach (string name in Topic)
        {
            Guard(name, () =>
            {
                if (ShouldProcess($"topic {name}", "Create"))
                {
                    var topic = new NewTopic(settings) { Topic = name };
                    TopicDescription made = Await(token => connection.Client.CreateTopicAsync(topic, token));
                    WriteObject(new WiberTopic(made, connection.ConfigOrAddresses));
                }
            });
        }
    }
}

/// <summary>Changes the settings of topics.</summary>
/// <remarks>
/// Returns when the change is committed. Settings that you do not specify are unchanged. Messages outside the new retention limits are
/// deleted, so the cmdlet prompts for confirmation if you specify a retention limit, or enable -Compact or -DeleteFinished for a
/// topic with messages.
/// </remarks>
/// <example>
/// <code>Set-WiberTopic orders -Partitions 12</code>
/// Distributes new messages across 12 partitions.
/// </example>
/// <example>
/// <code>Get-WiberTopic log* | Set-WiberTopic -RetentionBytes 10GB -Confirm:$false</code>
/// Sets a size limit on the matching topics without prompting for confirmation.
/// </example>
[Cmdlet(VerbsCommon.Set, "WiberTopic", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberTopic))]
public sealed class SetWiberTopicCommand : TopicSettingsCommand
{
    /// <summary>Specifies the topic names.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name")]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Topic { get; set; } = [];

    /// <summary>Applies retention limits without prompting for confirmation.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    /// <summary>Returns the updated topics.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput()
    {
        TopicSettings changes = ReadSettings();
        if (changes == new TopicSettings())
        {
            throw CommandException.InvalidArgument("no setting to change was specified", "Specify a setting, such as -Retention 7d.");
        }

        ClusterConnection connection = Connect();
        foreach (string name in Topic)
        {
            Guard(name, () => Change(connection, name, changes));
        }
    }

    private void Change(ClusterConnection connection, string name, TopicSettings changes)
    {
        if (ShouldProcess($"topic {name}, cluster of {connection.ConfigOrAddresses}", "Change")
            && MayDropMessages(connection, name))
        {
            TopicDescription changed = Await(token => connection.Client.AlterTopicAsync(name, changes, token));
            if (PassThru)
            {
                WriteObject(new WiberTopic(changed, connection.ConfigOrAddresses));
            }
        }
    }

    private bool MayDropMessages(ClusterConnection connection, string name)
    {
        bool dropsMessages = Retention is TimeSpan { Ticks: > 0 }
            || RetentionBytes > 0 || RetentionMessages > 0
            || ((Compact || DeleteFinished) && Await(token => connection.Client.GetTopicAsync(name, token)) is
                { MessageCount: not 0, CleanupPolicy: CleanupPolicies.Delete, DeleteFinished: false });
        return !dropsMessages || Force || MayLoseData(
            $"Messages in {name} (cluster of {connection.ConfigOrAddresses}) that the new settings do not retain will be deleted.",
            "Change the retention?");
    }
}

/// <summary>Deletes topics and all their messages.</summary>
/// <remarks>
/// Returns when the deletion is committed. Consumer groups lose their offsets for the topic, and a queue on it ends. A warning
/// names each queue that is affected.
/// </remarks>
/// <example>
/// <code>Remove-WiberTopic scratch -Confirm:$false</code>
/// Deletes a topic without prompting for confirmation.
/// </example>
/// <example>
/// <code>Get-WiberTopic test-* | Remove-WiberTopic -WhatIf</code>
/// Shows which topics would be deleted.
/// </example>
[Cmdlet(VerbsCommon.Remove, "WiberTopic", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
public sealed class RemoveWiberTopicCommand : ClusterCommand
{
    // The lookup takes a request for each queue, so a pipeline does it once.
    private readonly Dictionary<ClusterConnection, List<(string Queue, string Topic)>> _queues = [];

    /// <summary>Specifies the topic names.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name")]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Topic { get; set; } = [];

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (string name in Topic)
        {
            Guard(name, () =>
            {
                if (!_queues.TryGetValue(connection, out List<(string Queue, string Topic)>? queues))
                {
                    _queues[connection] = queues = Await(token => QueueLoss.FindQueuesAsync(connection.Client, token));
                }

                string[] losses = TopicLoss.Describe(queues, name);
                string consequences = string.Concat(losses.Select(loss => $"; {loss}"));
                if (ShouldProcess($"topic {name} with all its messages, cluster of {connection.ConfigOrAddresses}{consequences}", "Delete"))
                {
                    Await(token => connection.Client.DeleteTopicAsync(name, token));
                    queues.RemoveAll(each => each.Topic == name);
                    Array.ForEach(losses, WriteWarning);
                }
            });
        }
    }
}
