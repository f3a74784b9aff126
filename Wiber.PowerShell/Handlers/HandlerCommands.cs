using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>Gets the handlers of the current session, with their throughput, failures, lag and recent output.</summary>
/// <remarks>
/// The Output and Warnings properties each hold the last 100 entries that the script block wrote, as text of up to 1,000 characters,
/// with the time and the job or message.
///
/// A handler of problems has the topic (problems), and its Lag is the number of alerts that it has yet to deliver.
/// If a topic has no handler, the cmdlet returns nothing for it and does not report an error.
/// </remarks>
/// <example>
/// <code>Get-WiberHandler</code>
/// Gets all handlers of the session.
/// </example>
/// <example>
/// <code>Get-WiberHandler orders | Format-List Failures, LastError</code>
/// Shows the number of failures and the most recent error for the handlers of a topic.
/// </example>
/// <example>
/// <code>(Get-WiberHandler orders).Output</code>
/// Shows the recent output of the handlers of a topic.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberHandler")]
[OutputType(typeof(WiberHandler))]
public sealed class GetWiberHandlerCommand : WiberCommand
{
    /// <summary>Specifies the topics or queues whose handlers to get. Wildcards are permitted. Default: all topics.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Topic { get; set; }

    internal override void ProcessInput()
    {
        var pattern = new NamePattern(Topic);
        foreach (IHandlerRun run in HandlerList.Find(Session.Id).Where(each => each.Names.Any(pattern.IsMatch)))
        {
            run.Inspect(this);
            WriteObject(Await(run.DescribeAsync));
        }
    }
}

/// <summary>Stops and removes handlers of the current session.</summary>
/// <remarks>
/// The script block can finish the current message within the handler's -ShutdownGrace; Ctrl+C ends that wait. Processed messages are
/// committed. The remaining messages are delivered to the other members of the group, or to the next consumer that joins it.
/// </remarks>
/// <example>
/// <code>Unregister-WiberHandler orders</code>
/// Stops the handlers of a topic.
/// </example>
/// <example>
/// <code>Get-WiberHandler | Unregister-WiberHandler</code>
/// Stops all handlers of the session.
/// </example>
[Cmdlet(VerbsLifecycle.Unregister, "WiberHandler", SupportsShouldProcess = true, DefaultParameterSetName = ByTopic)]
public sealed class UnregisterWiberHandlerCommand : WiberCommand
{
    private const string ByTopic = "Topic";
    private const string ById = "Id";

    private readonly List<IHandlerRun> _chosen = [];

    /// <summary>Specifies the topics or queues whose handlers to stop. Wildcards are permitted.</summary>
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = ByTopic)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string[] Topic { get; set; } = [];

    /// <summary>Specifies the IDs of the handlers to stop, as shown by Get-WiberHandler.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ById, ValueFromPipelineByPropertyName = true)]
    [NotBlank]
    public int[] Id { get; set; } = [];

    internal override void ProcessInput()
    {
        var pattern = new NamePattern(Topic);
        IHandlerRun[] found =
        [
            .. HandlerList.Find(Session.Id)
                .Where(each => ParameterSetName == ById ? Id.Contains(each.Id) : each.Names.Any(pattern.IsMatch)),
        ];
        string[] missing = ParameterSetName == ById
            ? [.. Id.Except(found.Select(each => each.Id)).Select(id => $"{id}")]
            : pattern.FindMissing(found.SelectMany(each => each.Names)) is { } topic ? [topic] : [];
        foreach (string name in missing)
        {
            Guard(name, () => throw new CommandException(
                new Failure(
                    "UnknownHandler", ErrorCategory.ObjectNotFound, "Run Get-WiberHandler to list the handlers.", EndsPipeline: false),
                $"this session has no handler with the ID, queue or topic \"{name}\""));
        }

        foreach (IHandlerRun run in found)
        {
            if (ShouldProcess($"handler {run.Id} of {run.Source}", "Unregister"))
            {
                _chosen.Add(run);
            }
        }
    }

    /// <summary>Stops them together, so that none starts new messages during the grace of another.</summary>
    internal override void End() => Await(token => Task.WhenAll(_chosen.Select(run => HandlerList.RemoveAsync(run, token))));
}
