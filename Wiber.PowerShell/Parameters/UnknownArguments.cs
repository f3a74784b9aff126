using System.Management.Automation;
using Wiber.Client.Text;

namespace Wiber.PowerShell.Parameters;

/// <summary>Rejects the arguments that match no parameter of a job cmdlet. PowerShell's own error names no remedy.</summary>
internal static class UnknownArguments
{
    private static readonly (string[] Names, string Advice)[] Advice =
    [
        (["MaxRetries", "MaxAttempts", "Retries", "Retry", "RetryCount", "MaximumRetryCount"],
            "A queue's -Attempts, which include the first one, are set with New-WiberQueue or Set-WiberQueue"),
        (["RetryDelay", "RetryInterval", "RetryIntervalSec", "Backoff"],
            "A queue's first backoff is set with New-WiberQueue -Pause or Set-WiberQueue -Pause"),
        (["Daily", "Weekly", "Every", "Interval", "Trigger", "At", "Schedule", "Cron"],
            "New-WiberSchedule takes a -Cron expression, such as '0 2 * * *' for 2:00 each day, or '*/5 * * * *' for every 5 minutes"),
        (["ScriptBlock", "Action", "Command", "FilePath", "ArgumentList"],
            "A job has only data, its payload. The code is the -ScriptBlock or -FilePath of Register-WiberHandler"),
        (["Concurrency", "MaxConcurrency", "Parallel", "ThrottleLimit", "Workers"],
            "Register-WiberHandler -Parallel runs several jobs at a time, and a queue's -MaxRunning limits all workers together"),
        (["Deadline", "Expires", "TimeToLive"], "A queue's deadline to start is set with New-WiberQueue -StartWithin"),
        (["Priority"], "Jobs have no priority, so give urgent jobs their own queue"),
        (["Wait"], "To wait for jobs, pipe them to Wait-WiberJob or Receive-WiberJob -Wait"),
    ];

    /// <summary>Call it while the arguments are bound, before PowerShell prompts for a mandatory parameter.</summary>
    /// <param name="cmdlet">The cmdlet.</param>
    /// <param name="arguments">The arguments that match no parameter.</param>
    /// <param name="positionAdvice">Replaces the list of parameters if the cmdlet knows why a position is unavailable.</param>
    public static void Reject(PSCmdlet cmdlet, object?[]? arguments, string? positionAdvice = null)
    {
        if (arguments is not [var first, ..])
        {
            return;
        }

        CommandInfo command = cmdlet.MyInvocation.MyCommand;
        string[] known =
        [
            .. command.Parameters.Values
                .Where(
                    each => !Cmdlet.CommonParameters.Contains(each.Name) && !Cmdlet.OptionalCommonParameters.Contains(each.Name))
                .Where(each => !each.Attributes.Any(attribute => attribute is ParameterAttribute { DontShow: true }))
                .Select(each => $"-{each.Name}"),
        ];
        string? name =
            arguments.Select(Argument.Base).OfType<string>().FirstOrDefault(each => each is ['-', >= 'A', ..])?.TrimEnd(':');
        string message = name is null
            ? $"{command.Name} has no position for the argument '{first}'. {positionAdvice ?? List(known)}"
            : $"{command.Name} has no parameter {name}. {FindAdvice(name, known)}";
        string id = name is null ? "PositionalParameterNotFound" : "NamedParameterNotFound";
        cmdlet.ThrowTerminatingError(
            new ErrorRecord(
                new ParameterBindingException(TerminalText.Escape(message)), id, ErrorCategory.InvalidArgument, null));
    }

    private static string FindAdvice(string name, string[] known) =>
        Array.Find(Advice, each => each.Names.Contains(name[1..], StringComparer.OrdinalIgnoreCase))
            .Advice is { } advice ? $"{advice}."
        : Spelling.FindNearest(name, known) is { } nearest ? $"Did you mean {nearest}?"
        : List(known);

    private static string List(string[] known) => $"Its parameters are {string.Join(", ", known)}.";
}
