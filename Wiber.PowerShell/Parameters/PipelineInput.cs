using System.Management.Automation;
using System.Reflection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Jobs;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Parameters;

/// <summary>
/// Corrects how PowerShell binds a piped object to a cmdlet's selector, the parameter that names its nodes, topics, groups or tokens.
/// All of these have a Name, so PowerShell would take the name of a cluster for that of a node.
/// </summary>
internal sealed class PipelineInput
{
    private readonly PSCmdlet _cmdlet;
    private readonly HashSet<string> _arguments;
    private readonly PropertyInfo? _selector;
    private readonly object? _default;

    /// <summary>Must be called before the first object is bound.</summary>
    public PipelineInput(PSCmdlet cmdlet)
    {
        EngineInternals.Require(EngineFeatures.PipelineInput);
        _cmdlet = cmdlet;
        _arguments = [.. cmdlet.MyInvocation.BoundParameters.Keys];
        PropertyInfo? selector = cmdlet.GetType().GetProperties().Where(IsSelector).MaxBy(each => ParameterOf(each)!.Position == 0);
        _selector = selector is null || IsArgument(selector.Name) ? null : selector;
        _default = _selector?.GetValue(cmdlet);
    }

    public PSObject? Current => EngineInternals.PipedObjectOf(_cmdlet);

    /// <summary>The kind of the current object, or Other if the command line specifies the selector.</summary>
    public ObjectKind Kind { get; private set; }

    /// <summary>The current object if it names one message, otherwise null.</summary>
    public PipedMessage? Message => Current is { } input && KindOf(input) == ObjectKind.Other ? PipedMessage.Find(this) : null;

    /// <summary>Whether the command line specifies a parameter.</summary>
    public bool IsArgument(string parameter) => _arguments.Contains(parameter);

    /// <summary>Returns a property of the current object, or null if it is missing or an empty cell.</summary>
    public object? Find(string property) => Argument.Base(Current?.Properties[property]?.Value) is var value and not "" ? value : null;

    /// <summary>Returns the topics of the current group, or the topic of any other object.</summary>
    public string[] FindTopics() => LanguagePrimitives.ConvertTo<string[]>(Find("Topics") ?? Find("Topic")) ?? [];

    /// <param name="related">Another kind of object that the cmdlet resolves itself.</param>
    /// <exception cref="CommandException">The current object selects nothing for this cmdlet.</exception>
    public void Bind(ObjectKind? related)
    {
        if (related != ObjectKind.Message)
        {
            Message?.RequireOtherTarget(_cmdlet);
        }

        if (_selector is null || Current is not { } input
            || (input.BaseObject is WiberJobCause && _cmdlet is JobChangeCommand))
        {
            return;
        }

        if (input.TypeNames.FirstOrDefault()?.EndsWith(nameof(WiberJobCause), StringComparison.Ordinal) is true
            && (input.BaseObject, _cmdlet) is not (WiberJobCause, GetWiberJobCommand))
        {
            // It would select its whole queue.
            throw CommandException.InvalidArgument(
                input.BaseObject is WiberJobCause
                    ? "a cause selects only its jobs, and not their queue"
                    : "a copy of a cause does not keep which jobs were counted",
                "Select its jobs with Get-WiberJob -Cause.",
                input);
        }

        Kind = KindOf(input);
        if (Kind == ObjectKind.Cluster && !ParameterOf(_selector)!.Mandatory)
        {
            _selector.SetValue(_cmdlet, _default);
            return;
        }

        bool isSelected = (Kind, KindOf(_selector)) is (ObjectKind.Other, _) or (ObjectKind.Handler, ObjectKind.Topic or ObjectKind.Group)
            ? !ReferenceEquals(_selector.GetValue(_cmdlet), _default)
            : Kind == KindOf(_selector) || Kind == related || input.Properties[_selector.Name] is PSNoteProperty;
        if (!isSelected || (Kind == ObjectKind.Other && IsBoundAsText(input, _selector) && Message is null))
        {
            string subject = Kind == ObjectKind.Other ? "object" : Kind.ToString().ToLowerInvariant();
            throw CommandException.InvalidArgument(
                $"the piped {subject} \"{input}\" does not name a {KindOf(_selector).ToString().ToLowerInvariant()}; "
                + $"specify -{_selector.Name}",
                "Check the property names of the input.",
                input);
        }
    }

    /// <summary>Whether one of the module's objects, such as a log line, lacks the property, so PowerShell has bound its text.</summary>
    private static bool IsBoundAsText(PSObject input, PropertyInfo selector) =>
        input.TypeNames.FirstOrDefault()?.StartsWith("Wiber.", StringComparison.Ordinal) is true && input.Properties[selector.Name] is null
        && selector.GetCustomAttributes<AliasAttribute>().SelectMany(each => each.AliasNames).All(name => input.Properties[name] is null);

    private static ParameterAttribute? ParameterOf(PropertyInfo property) =>
        property.GetCustomAttributes<ParameterAttribute>().FirstOrDefault();

    /// <summary>Excludes mandatory parameters that bind only to an unambiguous property, such as -Topic of Send-WiberMessage.</summary>
    private static bool IsSelector(PropertyInfo property) => KindOf(property) != ObjectKind.Other
        && ParameterOf(property) is { ValueFromPipelineByPropertyName: true } parameter
        && (!parameter.Mandatory || parameter.ValueFromPipeline || property.Name == "Name" || property.IsDefined(typeof(AliasAttribute)));

    private static ObjectKind KindOf(PropertyInfo selector) => selector.Name switch
    {
        "Id" => ObjectKind.Node,
        "Topic" => ObjectKind.Topic,
        "Group" or "Queue" => ObjectKind.Group,
        "Name" when selector.DeclaringType!.Namespace == "Wiber.PowerShell.Schedules" => ObjectKind.Schedule,
        "Name" when selector.DeclaringType!.Name.EndsWith("WorkerCommand", StringComparison.Ordinal) => ObjectKind.Worker,
        "Name" => ObjectKind.Token,
        _ => ObjectKind.Other,
    };

    private static ObjectKind KindOf(PSObject input) =>
        input.TypeNames.FirstOrDefault()?.Replace("Deserialized.", "", StringComparison.Ordinal).Split('#')[0] switch
        {
            "Wiber.PowerShell.Cluster.WiberCluster" => ObjectKind.Cluster,
            "Wiber.PowerShell.Nodes.WiberNode" => ObjectKind.Node,
            "Wiber.PowerShell.Topics.WiberTopic" => ObjectKind.Topic,
            "Wiber.PowerShell.Schedules.WiberSchedule" => ObjectKind.Schedule,
            "Wiber.PowerShell.Setup.WiberWorker" => ObjectKind.Worker,
            "Wiber.PowerShell.Groups.WiberConsumerGroup" => ObjectKind.Group,
            "Wiber.PowerShell.Handlers.WiberHandler" => ObjectKind.Handler,
            "Wiber.PowerShell.Tokens.WiberToken" or "Wiber.PowerShell.Tokens.WiberNewToken" => ObjectKind.Token,
            "Wiber.PowerShell.Tokens.WiberQuota" => ObjectKind.Token,

            // Jobs are piped by the thousand, and PowerShell creates all properties of an object to enumerate them.
            "Wiber.PowerShell.Jobs.WiberJob" => ObjectKind.Other,
            _ => input.Properties.Take(2).ToArray() is [{ Name: "Config" }] ? ObjectKind.Cluster : ObjectKind.Other,
        };
}

/// <summary>What a piped object represents.</summary>
internal enum ObjectKind
{
    Other,
    Cluster,
    Node,
    Topic,
    Group,
    Schedule,
    Worker,
    Handler,
    Token,
    Message,
}
