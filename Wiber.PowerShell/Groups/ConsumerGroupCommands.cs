using System.Globalization;
using System.Management.Automation;
using Wiber.Admin.Queues;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Groups;

/// <summary>Gets queues with their job counts, and consumer groups with their members, committed offsets and lag.</summary>
/// <remarks>
/// The alias Get-WiberQueue lists only queues, and displays their job counts.
///
/// A queue's Status is Paused, Failing (a job is dead or keeps failing), Idle, Unattended (jobs but no worker) or Active. Waiting
/// is the sum of WaitingNow and Postponed. A queue also has a Policy.
///
/// A name that does not exist causes an error. A wildcard pattern that matches nothing does not.
/// </remarks>
/// <example>
/// <code>Get-WiberConsumerGroup</code>
/// Lists the groups.
/// </example>
/// <example>
/// <code>Get-WiberQueue | Where-Object Status -eq Failing</code>
/// Finds the queues that have dead or failing jobs.
/// </example>
/// <example>
/// <code>(Get-WiberConsumerGroup billing).Partitions</code>
/// Shows the offset of a group in each partition, and the member that the partition is assigned to.
/// </example>
/// <example>
/// <code>Get-WiberConsumerGroup | Where-Object Lag -gt 1000</code>
/// Finds groups with a lag of more than 1,000 messages.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberConsumerGroup")]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Get-WiberQueue")]
public sealed class GetWiberConsumerGroupCommand : ClusterCommand
{
    /// <summary>Specifies the groups or queues. Wildcards are permitted. Default: all groups, or those of a piped topic.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Queue")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Group { get; set; }

    /// <summary>Specifies the read consistency. Linearizable includes every acknowledged change. Local may be stale, and needs no majority.</summary>
    [Parameter]
    public ReadConsistency Consistency { get; set; } = ReadConsistency.Linearizable;

    internal override ObjectKind? RelatedKind => ObjectKind.Topic;

    internal override void ProcessInput()
    {
        ClusterConnection connection = ConnectToLeader();
        var pattern = new NamePattern(Piped is { Kind: ObjectKind.Topic } ? null : Group);
        bool omitsGroups = Display.IsForQueues(this);
        IEnumerable<string> listed = pattern.NeedsList
            ? Await(connection.Client.GetGroupsAsync).Where(each => !omitsGroups || each.Kind == "queue")
                .Select(each => each.Group).Where(pattern.IsMatch)
            : [];
        string[] names = [.. listed.Concat(pattern.Plain).Distinct().Order(StringComparer.Ordinal)];
        foreach (string name in names)
        {
            Guard(name, () => Show(connection, name, pattern.Plain.Contains(name), names));
        }
    }

    private void Show(ClusterConnection connection, string name, bool isAskedFor, string[] names)
    {
        GroupDescription group;
        try
        {
            group = Await(token => connection.Client.GetGroupAsync(name, token));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup && !isAskedFor)
        {
            // It was removed since the list was made.
            return;
        }

        if (Piped is { Kind: ObjectKind.Topic } && !Piped.FindTopics().Intersect(group.Partitions.Select(each => each.Topic)).Any())
        {
            return;
        }

        string config = connection.ConfigOrAddresses;
        Message? oldest = Await(token => connection.Client.FindOldestUnfinishedAsync(group, token));
        WriteObject(new WiberConsumerGroup(group, config)
        {
            ListedNames = names,
            OldestUnfinished = oldest is null ? null : new WiberMessage(oldest, asJson: false, config),
        }.ToOutput(this));
    }
}

/// <summary>Deletes consumer groups and their committed offsets.</summary>
/// <remarks>The group must have no members. A queue loses its policy and the states of its jobs, and its topics stay.</remarks>
/// <example>
/// <code>Remove-WiberConsumerGroup audit -Confirm:$false</code>
/// Deletes a group without prompting for confirmation.
/// </example>
/// <example>
/// <code>Get-WiberConsumerGroup | Where-Object State -eq Empty | Remove-WiberConsumerGroup -WhatIf</code>
/// Shows which groups would be deleted.
/// </example>
[Cmdlet(VerbsCommon.Remove, "WiberConsumerGroup", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
[Alias("Remove-WiberQueue")]
public sealed class RemoveWiberConsumerGroupCommand : ClusterCommand
{
    /// <summary>Specifies the names of the groups or queues.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Queue")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Group { get; set; } = [];

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (string name in Group)
        {
            Guard(name, () =>
            {
                string losses =
                    Display.IsForQueues(this) ? "its policy and job states" : "its offsets and any queue policy and job states";
                if (ShouldProcess(
                    $"{Display.NounOf(this)} {name} with {losses}, cluster of {connection.ConfigOrAddresses}", "Delete"))
                {
                    Await(token => connection.Client.DeleteGroupAsync(name, token));
                }
            });
        }
    }
}

/// <summary>Resets the offsets of a consumer group in a topic.</summary>
/// <remarks>
/// The group must have no members. Moving the offsets back redelivers messages, and moving them forward skips messages. The cmdlet returns
/// when the change is committed.
///
/// In a queue, the jobs from the new position on run again, except delayed and cancelled ones. A queue skips jobs only with
/// -To Latest, and rejects another position after an unfinished job. A warning reports the jobs that were skipped or kept.
/// </remarks>
/// <example>
/// <code>Reset-WiberConsumerGroup billing -Topic orders -To Earliest -Confirm:$false</code>
/// Makes a group consume the topic again from the start.
/// </example>
/// <example>
/// <code>Reset-WiberConsumerGroup billing -Topic orders -Since 2h -Confirm:$false -PassThru</code>
/// Makes a group resume with the messages of the last two hours, and returns the group.
/// </example>
[Cmdlet(
    VerbsCommon.Reset,
    "WiberConsumerGroup",
    SupportsShouldProcess = true,
    ConfirmImpact = ConfirmImpact.High,
    DefaultParameterSetName = ToPlace)]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Reset-WiberQueue")]
public sealed class ResetWiberConsumerGroupCommand : ClusterCommand
{
    private const string ToPlace = "Place";
    private const string ToTime = "Time";

    /// <summary>Specifies the group or queue.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Queue")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string Group { get; set; } = "";

    /// <summary>Specifies the topics. A piped group supplies its own.</summary>
    [Parameter(Mandatory = true, Position = 1, ValueFromPipelineByPropertyName = true)]
    [Alias("Topics")]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Topic { get; set; } = [];

    /// <summary>Specifies a single partition to reset. Default: all partitions of the topic.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int? Partition { get; set; }

    /// <summary>Specifies the new position: Earliest, Latest or an offset.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ToPlace, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(StartCompleter))]
    [ValidatePattern(@"^(?i:earliest|latest|\d{1,18})$")]
    public string? To { get; set; }

    /// <summary>Resets the group to the first message at or after this time. Specify a timestamp, or an age such as 90s or 2h.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ToTime)]
    [InstantTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Since { get; set; }

    /// <summary>Returns the updated group, once for each topic.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    /// <summary>A piped position is valid if it also supplies the new offset, as with <c>-To { $_.Offset }</c>.</summary>
    internal override ObjectKind? RelatedKind => To is not null && Piped?.IsArgument(nameof(To)) is false ? ObjectKind.Message : null;

    internal override void ProcessInput() => Array.ForEach(Topic, Reset);

    private void Reset(string topic) => Guard(Group, () =>
    {
        ClusterConnection connection = Connect();
        string place = To ?? ((DateTimeOffset)Since!).ToString("u", CultureInfo.InvariantCulture);
        if (!ShouldProcess(
            $"{Display.NounOf(this)} {Group} in topic {topic} to {place}, cluster of {connection.ConfigOrAddresses}", "Reset"))
        {
            return;
        }

        if (Display.IsForQueues(this))
        {
            // The reset of a mistyped name would create a consumer group.
            Await(token => connection.Client.GetQueueAsync(Group, token));
        }

        long offset = 0;
        bool isOffset = To is not null && long.TryParse(To, NumberStyles.None, CultureInfo.InvariantCulture, out offset);
        var reset = new GroupReset
        {
            Topic = topic,
            Partition = Partition,
            To = isOffset ? null : To?.ToLowerInvariant(),
            Offset = isOffset ? offset : null,
            Time = (DateTimeOffset?)Since,
        };
        (GroupDescription group, string? warning) = Await(token => QueueReset.RunAsync(connection.Client, Group, reset, token));
        if (warning is not null)
        {
            WriteWarning(warning);
        }

        if (PassThru)
        {
            WriteObject(new WiberConsumerGroup(group, connection.ConfigOrAddresses).ToOutput(this));
        }
    });
}
