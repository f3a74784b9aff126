using System.Management.Automation;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Groups;

/// <summary>Pauses consumer groups or queues.</summary>
/// <remarks>
/// The members finish the messages that they are processing, and receive no others until you call Resume-WiberConsumerGroup.
/// Publishing continues. The pause survives restarts. A group of Kafka clients cannot be paused.
/// </remarks>
/// <example>
/// <code>Suspend-WiberConsumerGroup billing</code>
/// Pauses a group.
/// </example>
/// <example>
/// <code>Get-WiberConsumerGroup | Suspend-WiberConsumerGroup -WhatIf</code>
/// Shows which groups and queues would be paused.
/// </example>
[Cmdlet(VerbsLifecycle.Suspend, "WiberConsumerGroup", SupportsShouldProcess = true)]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Suspend-WiberQueue")]
public sealed class SuspendWiberConsumerGroupCommand : GroupPauseCommand
{
    internal override string Operation => "Pause";

    internal override Task<GroupDescription> ApplyAsync(WiberClient client, string name, CancellationToken cancellationToken) =>
        client.PauseGroupAsync(name, cancellationToken);
}

/// <summary>Resumes paused consumer groups or queues.</summary>
/// <remarks>The members continue with the next message. The cmdlet also succeeds for a group that is not paused.</remarks>
/// <example>
/// <code>Resume-WiberConsumerGroup billing</code>
/// Resumes a group.
/// </example>
/// <example>
/// <code>Get-WiberConsumerGroup | Resume-WiberConsumerGroup -PassThru</code>
/// Resumes all groups and queues, and returns them.
/// </example>
[Cmdlet(VerbsLifecycle.Resume, "WiberConsumerGroup", SupportsShouldProcess = true)]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Resume-WiberQueue")]
public sealed class ResumeWiberConsumerGroupCommand : GroupPauseCommand
{
    internal override string Operation => "Resume";

    internal override Task<GroupDescription> ApplyAsync(WiberClient client, string name, CancellationToken cancellationToken) =>
        client.ResumeGroupAsync(name, cancellationToken);
}

/// <summary>The base class of the cmdlets that pause and resume groups.</summary>
public abstract class GroupPauseCommand : ClusterCommand
{
    /// <summary>Specifies the names of the groups or queues.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Queue")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Group { get; set; } = [];

    /// <summary>Returns the updated groups.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal abstract string Operation { get; }

    internal abstract Task<GroupDescription> ApplyAsync(WiberClient client, string name, CancellationToken cancellationToken);

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (string name in Group)
        {
            Guard(name, () =>
            {
                if (ShouldProcess($"{Display.NounOf(this)} {name}, cluster of {connection.ConfigOrAddresses}", Operation))
                {
                    GroupDescription group = Await(token => ApplyAsync(connection.Client, name, token));
                    if (PassThru)
                    {
                        WriteObject(new WiberConsumerGroup(group, connection.ConfigOrAddresses).ToOutput(this));
                    }
                }
            });
        }
    }
}
