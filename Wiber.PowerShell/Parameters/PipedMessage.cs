using System.Management.Automation;
using System.Reflection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Parameters;

/// <summary>
/// A piped object that names one message: a message, a job, a publish result, or a row of one. Its Topic, Queue and Config properties
/// bind like those of a topic, queue or cluster, but must not select one.
/// </summary>
internal sealed class PipedMessage(PipelineInput input)
{
    private static readonly string[] Selectors = ["Topic", "Group", "Queue", "Id", "Name"];

    public string? Topic => input.Find(nameof(Topic)) as string;

    /// <exception cref="CommandException">The object has no valid position.</exception>
    public (string Topic, int Partition, long Offset) Position =>
        Topic is { } topic && input.Find("Offset") is { } given && LanguagePrimitives.TryConvertTo(given, out long offset) && offset >= 0
        && LanguagePrimitives.TryConvertTo(input.Find("Partition") ?? 0, out int partition)
            ? (topic, partition, offset)
            : throw Reject("it has no topic and offset");

    /// <summary>Returns null for any other object, such as a group's position in a partition.</summary>
    public static PipedMessage? Find(PipelineInput input) =>
        input.Current is { Properties: var has } && (has["Topic"] ?? has["Queue"]) is not null && has["EndOffset"] is null
        && (has["Offset"] is not null || (has["Id"] is not null && input.Find("Id") is not int))
            ? new PipedMessage(input)
            : null;

    /// <summary>Rejects the object if it would select what a cmdlet changes. Only an argument may do that.</summary>
    public void RequireOtherTarget(PSCmdlet cmdlet)
    {
        if (cmdlet.GetType().GetCustomAttribute<CmdletAttribute>() is not { SupportsShouldProcess: true, VerbName: not VerbsCommon.New })
        {
            return;
        }

        Dictionary<string, object> bound = cmdlet.MyInvocation.BoundParameters;
        string[] given = Array.FindAll(Selectors, bound.ContainsKey);
        IEnumerable<string> selected =
            given.Where(name => !input.IsArgument(name)).SelectMany(name => LanguagePrimitives.ConvertTo<string[]>(bound[name]));

        // Without a matching property, PowerShell binds the object's text.
        string? text = given.Any(name => input.Find(name) is null) ? LanguagePrimitives.ConvertTo<string>(input.Current) : null;
        if (given.Length == 0 || selected.Intersect(Selectors.Select(input.Find).Append(text).OfType<string>()).Any())
        {
            throw Reject($"{cmdlet.MyInvocation.MyCommand.Name} would affect more than that");
        }
    }

    public CommandException Reject(string problem) => CommandException.InvalidArgument(
        $"the piped object names one message, but {problem}; specify the target with parameters instead",
        "Use Remove-WiberMessage or Stop-WiberJob for a single message.",
        input.Current);
}
