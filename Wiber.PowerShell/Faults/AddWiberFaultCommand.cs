using System.Management.Automation;
using Wiber.Admin.Faults;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Faults;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Faults;

namespace Wiber.PowerShell.Faults;

/// <summary>Injects a fault that an application feels, at once or at an exact message, delivery or commit.</summary>
/// <remarks>
/// The nodes apply the fault, so it reaches PowerShell, .NET, HTTP and Kafka clients alike. It does only what can also happen in
/// production, so a correct application survives it. Faults survive a failover, expire after 10 minutes, and are accepted only from a
/// node's own machine. Assert-WiberDelivery then gives the verdict, and Clear-WiberFault removes all faults.
/// </remarks>
/// <example>
/// <code>New-WiberTopic payments; Add-WiberFault LoseAck -Topic payments -At 7; Clear-WiberFault</code>
/// Would store the seventh message from now, but withhold its acknowledgement.
/// </example>
/// <example>
/// <code>New-WiberTopic refunds; Add-WiberFault -Topic refunds -At 100 -Run { Get-WiberNode | Where-Object Role -eq Leader | Stop-WiberNode -Force }; 1..200 | Send-WiberMessage refunds; Clear-WiberFault</code>
/// Kills the leader when it has stored message 100, and before it acknowledges it.
/// </example>
[Cmdlet(VerbsCommon.Add, "WiberFault", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
public sealed class AddWiberFaultCommand : ClusterCommand
{
    /// <summary>
    /// Specifies the fault: LoseAck, Redeliver, Rebalance, Cut, Delay, DropLink, FillDisk, LoseDisk or Random. Default: Hold, which only
    /// runs -Run.
    /// </summary>
    [Parameter(Position = 0)]
    public FaultKind Kind { get; set; }

    /// <summary>Specifies the topic whose messages are counted. Default: the only topic of the group or cluster.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Topic { get; set; }

    /// <summary>Specifies the consumer group or queue. Default, if the fault needs one: the only group of the topic.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Group { get; set; }

    /// <summary>
    /// Specifies the number of the message at which the fault fires, counted from now. Default: the next message for Hold, LoseAck and
    /// Redeliver; the other faults start at once.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNull]
    [NotBlank]
    public int? At { get; set; }

    /// <summary>Specifies what -At counts: Message, Delivery or Commit. Default: Commit with -Group, and otherwise Message.</summary>
    [Parameter]
    [ValidateNotNull]
    public FaultPoint? On { get; set; }

    /// <summary>
    /// Specifies a script block to run when the fault fires. The cluster holds the point until the block ends. The block has its own
    /// runspace, so pass variables with $using:. If it fails, Assert-WiberDelivery fails.
    /// </summary>
    [Parameter]
    [ValidateNotNull]
    public ScriptBlock? Run { get; set; }

    /// <summary>
    /// Specifies how long Cut, Delay, DropLink or FillDisk lasts, in seconds or as a duration such as 500ms. Default: 1 second with -At,
    /// and otherwise until Assert-WiberDelivery or Clear-WiberFault. For LoseAck, it limits how long the client library's retries fail.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1, 600_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? Duration { get; set; }

    /// <summary>Specifies the time that Delay adds to each request, in seconds or as a duration such as 200ms. Default: 500ms.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1, 60_000)]
    [ArgumentCompleter(typeof(LinkDelayCompleter))]
    public object? Delay { get; set; }

    /// <summary>Specifies the node of DropLink, FillDisk or LoseDisk. Default: the leader for DropLink, and every node for FillDisk.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Node { get; set; }

    /// <summary>Specifies the node that DropLink keeps from hearing -Node. Default: all other nodes.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? To { get; set; }

    /// <summary>Specifies the seed of Random. The same seed injects the same faults at the same message counts.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNull]
    [NotBlank]
    public int? Seed { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        if (Kind == FaultKind.Hold && Run is null)
        {
            throw CommandException.InvalidArgument(
                $"specify -Run, or one of the faults {string.Join(", ", Enum.GetNames<FaultKind>().Skip(1))}", "Specify the fault.");
        }

        var fault = new Fault(Kind)
        {
            Topic = Topic, Group = Group, At = At, On = On, Duration = (TimeSpan?)Duration, Delay = (TimeSpan?)Delay, Node = Node, To = To,
            Seed = Seed, Hold = Run is not null,
        };
        if (!ShouldProcess(connection.ConfigOrAddresses, $"Inject {Kind}"))
        {
            return;
        }

        ClusterConfig config = Await(connection.DiscoverAsync);
        if (NodeRecovery.FindQuestion(config, fault) is { } question && !MayLoseData(question, "Confirm"))
        {
            return;
        }

        HandlerScript? script = Run is null ? null : new(
            new HandlerSource(Run, initialization: null, SessionState, isIsolated: false), new RunspaceTemplate(this), allowsWhatIf: true, timeLimit: null);
        FaultRule[] rules = Await(token => new FaultControl(config, connection.Client).AddAsync(fault, token));
        Array.ForEach(rules, rule => Detail($"added {rule.Fault}"));
        if (script is not null)
        {
            WiberClient client = connection.Reopen(warn: null);
            _ = Task.Run(() => RunHeldAsync(new FaultControl(config, client), rules, script));
        }
    }

    /// <summary>Outlives the cmdlet, and ends with the faults or their cluster.</summary>
    private static async Task RunHeldAsync(FaultControl faults, FaultRule[] rules, HandlerScript script)
    {
        using WiberClient client = faults.Client;
        try
        {
            await faults.RunHeldAsync(rules, token => script.RunAsync(rules[0].Fault, token, token), CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            await script.CloseAsync().ConfigureAwait(false);
        }
    }

    // A test that continues without its fault proves nothing.
    internal override bool EndsScript(Failure failure) => true;
}
