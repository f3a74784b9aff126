using System.Collections.ObjectModel;
using System.Management.Automation;
using Wiber.Admin.Faults;
using Wiber.Client.Faults;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Faults;

/// <summary>Compares the messages of a topic with the results of an application, and throws if any were lost, repeated or reordered.</summary>
/// <remarks>
/// Waits until the group has committed all messages, and compares those since the last Clear-WiberFault. It also throws if the test proved
/// nothing, because a fault never fired or there is no message. A failure writes an HTML timeline with the faults, leaders, messages,
/// commits and the nodes' logs. The error's TargetObject is the path of that file.
/// </remarks>
/// <example>
/// <code>1..20 | Send-WiberMessage parcels; Assert-WiberDelivery parcels -Expected (1..20) -Once</code>
/// Checks that each number is stored once.
/// </example>
/// <example>
/// <code>@{ Order = 1 }, @{ Order = 2 } | Send-WiberMessage sales; Receive-WiberMessage sales -Group billing | ForEach-Object { Add-Content billed.txt $_.Payload.Order }; Assert-WiberDelivery sales -Group billing -By { $_.Payload.Order } -Result { Get-Content billed.txt } -Once -InOrder</code>
/// Checks that each order was billed once, in order.
/// </example>
[Cmdlet(VerbsLifecycle.Assert, "WiberDelivery")]
public sealed class AssertWiberDeliveryCommand : ClusterCommand
{
    private static readonly Failure Failed = new("DeliveryFailed", ErrorCategory.InvalidResult, "Open the timeline.", EndsPipeline: true);

    private DeliveryAssertion _assertion = null!;

    /// <summary>Specifies the topic.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [NoScriptBlock]
    public string Topic { get; set; } = "";

    /// <summary>Specifies the consumer group or queue to wait for.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Group { get; set; }

    /// <summary>Specifies a script block that names the message in $_, such as by its order number. Default: the payload's text.</summary>
    [Parameter]
    [ValidateNotNull]
    public ScriptBlock? By { get; set; }

    /// <summary>
    /// Specifies a script block that returns one name for each result of the application, in the order of processing. It runs when the
    /// group has finished. Default: the stored messages, which tests only the producer.
    /// </summary>
    [Parameter]
    [ValidateNotNull]
    public ScriptBlock? Result { get; set; }

    /// <summary>Specifies the names that the application was asked to send. This reveals a message that was never stored.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string[]? Expected { get; set; }

    /// <summary>Fails if a name has more than one result.</summary>
    [Parameter]
    public SwitchParameter Once { get; set; }

    /// <summary>Fails unless the results of each key, and of each partition's messages without a key, are in the stored order.</summary>
    [Parameter]
    public SwitchParameter InOrder { get; set; }

    /// <summary>Specifies the HTML file or the folder to write on failure. Default: a new file in the folder TestResults.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Timeline { get; set; }

    /// <summary>Specifies how long the group may make no progress, in seconds or as a duration such as 2m.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromSeconds(30);

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        var check = new DeliveryCheck(Topic)
        {
            Group = Group,
            Expected = Expected,
            Once = Once,
            InOrder = InOrder,
            Timeline = Timeline is null ? null : ResolvePath(Timeline),
            Results = Result is null ? null : ReadResults,
        };
        check = By is null ? check : check with { By = message => Name(message, connection.ConfigOrAddresses) };
        _assertion = new DeliveryAssertion(new FaultControl(Await(connection.DiscoverAsync), connection.Client), check, (TimeSpan)Timeout);
        Await(_assertion.CollectAsync);
        (DeliveryComparison comparison, string folder) = (_assertion.Compare(), CurrentFolder);
        DeliveryVerdict verdict = Await(token => _assertion.ConcludeAsync(comparison, folder, token));
        if (!verdict.Passed)
        {
            throw new CommandException(Failed, verdict.ToString(), verdict.Timeline);
        }

        Detail(verdict.Summary);
    }

    internal override bool EndsScript(Failure failure) => true;

    /// <summary>The text of any other object is its type's name, so all messages would match one result.</summary>
    private static string ToName(PSObject value, string parameter) => value.BaseObject is string or ValueType
        ? LanguagePrimitives.ConvertTo<string>(value)
        : throw CommandException.InvalidArgument(
            $"{parameter} must return strings or numbers, but returned a {value.BaseObject.GetType().Name}", "Select one property.");

    private IEnumerable<string> ReadResults()
    {
        PSObject[] output = [.. ScriptBlock.Create("& $args[0] 2>&1").Invoke(Result).Where(each => each is not null)];
        if (output.Select(each => each.BaseObject).OfType<ErrorRecord>().FirstOrDefault() is { } error)
        {
            _assertion.AddObstacle($"The results could not be read: {error}");
        }

        return output.Where(each => each.BaseObject is not ErrorRecord).Select(each => ToName(each, "-Result"));
    }

    private string Name(Message message, string config)
    {
        var shown = new WiberMessage(message, asJson: false, config);
        Collection<PSObject> names = By!.InvokeWithContext(null, [new PSVariable("_", shown)], shown);
        return names is [{ } name]
            ? ToName(name, "-By")
            : throw CommandException.InvalidArgument(
                $"-By must return one name, but returned {names.Count(each => each is not null)} values for {message.Topic}[{message.Partition}]@{message.Offset}: {shown.Preview}",
                "Check the property in -By.");
    }
}
