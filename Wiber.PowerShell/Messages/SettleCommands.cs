using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>Commits a message that was received with -ManualCommit.</summary>
/// <remarks>
/// The cmdlet is equivalent to $_.Commit(), which Constrained Language Mode does not allow. It finishes only this message: a group
/// advances to the first unfinished message of the partition.
/// </remarks>
/// <example>
/// <code>New-WiberQueue packing -Topic orders -RunExisting
/// Receive-WiberMessage orders -Queue packing -ManualCommit | ForEach-Object { $_.Payload; Complete-WiberMessage $_ }</code>
/// Acknowledges each job after it is processed.
/// </example>
/// <example>
/// <code>Receive-WiberMessage orders -Group audit -ManualCommit -MaxMessages 1 | Complete-WiberMessage</code>
/// Skips the group's next message.
/// </example>
[Cmdlet(VerbsLifecycle.Complete, "WiberMessage", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
public sealed class CompleteWiberMessageCommand : WiberCommand
{
    /// <summary>Specifies a message from Receive-WiberMessage -ManualCommit.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true)]
    public WiberGroupMessage InputObject { get; set; } = null!;

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override void ProcessInput() => Settlement.Apply(this, InputObject, "Commit", InputObject.Commit);
}

/// <summary>Postpones a running job of a queue, without using an attempt.</summary>
/// <remarks>
/// The cmdlet is equivalent to $_.Postpone(), which Constrained Language Mode does not allow. The script block continues, so return
/// after the call. With -ManualCommit, call it instead of Complete-WiberMessage.
/// </remarks>
/// <example>
/// <code>New-WiberQueue shipping -Topic orders -RunExisting
/// Receive-WiberMessage orders -Queue shipping -MaxMessages 1 | Suspend-WiberMessage -Delay 5m</code>
/// Postpones the next job by five minutes.
/// </example>
/// <example>
/// <code>Register-WiberHandler shipping { if (Test-Path closed) { Suspend-WiberMessage $_ 1h } else { $_.Payload } }</code>
/// Postpones jobs while a file exists.
/// </example>
[Cmdlet(VerbsLifecycle.Suspend, "WiberMessage", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
public sealed class SuspendWiberMessageCommand : WiberCommand
{
    /// <summary>Specifies the message of a handler, or one from Receive-WiberMessage -Queue.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true)]
    public WiberGroupMessage InputObject { get; set; } = null!;

    /// <summary>Specifies when the job runs again, in seconds or as a duration such as 5m, up to 366 days.</summary>
    [Parameter(Mandatory = true, Position = 1)]
    [DurationTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object Delay { get; set; } = null!;

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override void ProcessInput() => Settlement.Apply(this, InputObject, "Postpone", () => InputObject.Postpone(Delay));
}

/// <summary>Fails a running job of a queue without further attempts, which dead-letters it.</summary>
/// <remarks>
/// The cmdlet is equivalent to $_.FailPermanently(), which Constrained Language Mode does not allow. The script block continues, so
/// return after the call. With -ManualCommit, call it instead of Complete-WiberMessage.
/// </remarks>
/// <example>
/// <code>New-WiberQueue screening -Topic orders -RunExisting
/// Receive-WiberMessage orders -Queue screening -MaxMessages 1 | Deny-WiberMessage -Reason 'sent by mistake'</code>
/// Dead-letters the next job.
/// </example>
/// <example>
/// <code>Register-WiberHandler screening { if ($_.Payload) { $_.Payload } else { Deny-WiberMessage $_ 'empty order' } }</code>
/// Dead-letters jobs that no retry can fix.
/// </example>
[Cmdlet(VerbsLifecycle.Deny, "WiberMessage", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
public sealed class DenyWiberMessageCommand : WiberCommand
{
    /// <summary>Specifies the message of a handler, or one from Receive-WiberMessage -Queue.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true)]
    public WiberGroupMessage InputObject { get; set; } = null!;

    /// <summary>Specifies the job's last error.</summary>
    [Parameter(Mandatory = true, Position = 1)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string Reason { get; set; } = "";

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override void ProcessInput() =>
        Settlement.Apply(this, InputObject, "Fail permanently", () => InputObject.FailPermanently(Reason));
}

/// <summary>Calls a method of a received message for a cmdlet.</summary>
internal static class Settlement
{
    /// <summary>It ends the pipeline, because the consumer would otherwise commit a job that was to be postponed.</summary>
    private static readonly Failure Rejected = new(
        "InvalidArgument", ErrorCategory.InvalidArgument, "Use -ManualCommit to commit, and -Queue to postpone or fail.", EndsPipeline: true);

    public static void Apply(WiberCommand cmdlet, WiberGroupMessage message, string operation, Action settle)
    {
        if (!cmdlet.ShouldProcess($"message {message.Topic}[{message.Partition}]@{message.Offset} of {message.Group}", operation))
        {
            return;
        }

        try
        {
            settle();
        }
        catch (Exception error) when (error is InvalidOperationException or ArgumentException)
        {
            throw new CommandException(Rejected, error.Message, message, error);
        }
    }
}
