using System.Management.Automation;
using Wiber.Admin.Text;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Groups;

/// <summary>Declares a job queue, and returns its policy.</summary>
/// <remarks>
/// The queue has a topic of the same name, or that of -Topic, and the cluster stores its policy. Declaring it again changes nothing, and
/// fails for another policy, unless you specify -Force. To change single values, use Set-WiberQueue. Add workers with
/// Register-WiberHandler, and jobs with Start-WiberJob.
/// </remarks>
/// <example>
/// <code>New-WiberQueue reports</code>
/// Declares a queue whose jobs have ten attempts of up to one hour each.
/// </example>
/// <example>
/// <code>New-WiberQueue mails -Attempts 3 -Pause 5s -TimeLimit 2m -Retention 30d -MaxRunning 4 -Force</code>
/// Declares or updates a queue for short jobs, as a deploy script does, and keeps the done ones for 30 days.
/// </example>
[Cmdlet(VerbsCommon.New, "WiberQueue", SupportsShouldProcess = true)]
[OutputType(typeof(WiberQueuePolicy))]
public sealed class NewWiberQueueCommand : QueuePolicyCommand
{
    /// <summary>Specifies the name of the queue.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [Alias("Name")]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Queue { get; set; } = "";

    /// <summary>Specifies the topic of the jobs. Each queue on a topic runs all of its messages. Default: the name of the queue.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Topic { get; set; }

    /// <summary>
    /// Runs the messages that the topic already has as jobs. With -RunExisting:$false, they are kept, and do not run. If the topic has
    /// messages, you must specify one of the two.
    /// </summary>
    [Parameter]
    public SwitchParameter RunExisting { get; set; }

    /// <summary>
    /// Replaces the policy of an existing queue. Omitted values return to their defaults, except for the retention. Jobs and a
    /// pause stay.
    /// </summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    internal override void ProcessInput() => Guard(Queue, () =>
    {
        ClusterConnection connection = Connect();
        if (ShouldProcess($"queue {Queue}, cluster of {connection.ConfigOrAddresses}", Force ? "Create or replace" : "Create"))
        {
            QueuePolicy policy = Policy with { Topic = Topic };
            bool? runExisting = IsSpecified(nameof(RunExisting)) ? RunExisting.IsPresent : null;
            Await(token => connection.Client.CheckQueueTopicAsync(Queue, Topic, runExisting, "-RunExisting", token));
            QueueDescription queue = Apply(token => connection.Client.DeclareQueueAsync(Queue, policy, runExisting, Force, token));
            WriteObject(new WiberQueuePolicy(queue.Queue, queue.Policy, connection.ConfigOrAddresses));
        }
    });
}
