using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Groups;

/// <summary>Changes the policy of queues.</summary>
/// <remarks>
/// Running workers follow the new policy, and the values that you omit stay. Jobs that are already running finish.
/// A queue that an earlier release created without a policy gets the default one with these changes; see New-WiberQueue.
/// </remarks>
/// <example>
/// <code>New-WiberQueue thumbnails
/// Set-WiberConsumerGroup thumbnails -MaxRunning 4</code>
/// Runs at most four jobs at a time, however many workers there are.
/// </example>
/// <example>
/// <code>New-WiberQueue previews -MaxRunning 4 -Force
/// Set-WiberConsumerGroup previews -MaxRunning 0 -PassThru</code>
/// Removes the limit, and returns the queue.
/// </example>
/// <example>
/// <code>New-WiberQueue backups
/// Set-WiberConsumerGroup backups -TimeLimit 6h</code>
/// Gives each attempt six hours. Set-WiberQueue is an alias of this cmdlet.
/// </example>
[Cmdlet(VerbsCommon.Set, "WiberConsumerGroup", SupportsShouldProcess = true)]
[OutputType(typeof(WiberConsumerGroup))]
[Alias("Set-WiberQueue")]
public sealed class SetWiberConsumerGroupCommand : QueuePolicyCommand
{
    /// <summary>Specifies the names of the queues.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Queue")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Group { get; set; } = [];

    /// <summary>Returns the updated queues.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    /// <summary>Is rejected, because it does not limit a job. Use -TimeLimit or -RequestTimeout.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateRequestTimeout]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get => base.Timeout; set => base.Timeout = value; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        Array.ForEach(Group, name => Guard(name, () => Change(connection, name)));
    }

    private void Change(ClusterConnection connection, string name)
    {
        if (!ShouldProcess($"queue {name}, cluster of {connection.ConfigOrAddresses}", "Set policy"))
        {
            return;
        }

        Apply(token => connection.Client.AlterQueueAsync(name, Policy, token));
        if (PassThru)
        {
            GroupDescription group = Await(token => connection.Client.GetGroupAsync(name, token));
            WriteObject(new WiberConsumerGroup(group, connection.ConfigOrAddresses).ToOutput(this));
        }
    }
}
