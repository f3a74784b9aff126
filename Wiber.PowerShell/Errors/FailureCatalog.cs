using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Members;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Lifecycle;
using Wiber.Client.Messages;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.Platform;
using Wiber.Platform.Backups;
using Wiber.Protocol.Messages;

namespace Wiber.PowerShell.Errors;

/// <summary>
/// Says how each failure is told: its id, category, and what to do. The ids are stable, as the codes of the API are.
/// </summary>
internal static class FailureCatalog
{
    private const string Look = "Run Test-WiberCluster to diagnose the problem, or Start-WiberCluster to start nodes that are down.";

    private static readonly Dictionary<string, Failure> ByCode = new(StringComparer.Ordinal)
    {
        [WiberErrorCodes.Unreachable] = new(
            "Unreachable", ErrorCategory.ConnectionError, $"No node responded. {Look}", EndsPipeline: true),
        [WiberErrorCodes.NeedsWiber] = new(
            "NeedsWiber",
            ErrorCategory.NotImplemented,
            "This feature requires a Wiber cluster. Select one with Connect-WiberCluster -Uri, or with -Config."),
        [WiberErrorCodes.KafkaUnreachable] = new(
            "Unreachable",
            ErrorCategory.ConnectionError,
            "Check the broker list in Connect-WiberCluster -Kafka, and whether the brokers require -Tls or -Credential.",
            EndsPipeline: true),
        [WiberErrorCodes.KafkaLogin] = new(
            "Unauthorized",
            ErrorCategory.AuthenticationError,
            "Check the -Credential passed to Connect-WiberCluster, or set a different 'sasl.mechanism' with -Setting.",
            EndsPipeline: true),
        [WiberErrorCodes.KafkaTls] = new(
            "Untrusted",
            ErrorCategory.SecurityError,
            "Specify the CA that signed the broker certificates: Connect-WiberCluster -Setting @{ 'ssl.ca.location' = 'ca.pem' }.",
            EndsPipeline: true),
        [WiberErrorCodes.NoLeader] = new(
            "NoLeader",
            ErrorCategory.ResourceUnavailable,
            $"A majority of the nodes must be up to elect a leader. {Look}",
            EndsPipeline: true),
        [WiberErrorCodes.NotLeader] = new(
            "NoLeader",
            ErrorCategory.ResourceUnavailable,
            $"Every node redirected the request to another node as the leader. {Look}",
            EndsPipeline: true),
        [WiberErrorCodes.OutcomeUnknown] = new(
            "OutcomeUnknown",
            ErrorCategory.OperationTimeout,
            "The operation may or may not have been applied. Check before you repeat it. Messages with an -Id are deduplicated, so they "
            + "are safe to resend.",
            EndsPipeline: true),
        [WiberErrorCodes.ConditionFailed] = new(
            "ConditionFailed", ErrorCategory.InvalidOperation, "Get-WiberMessage -Key KEY -Current returns the value and its offset."),
        [WiberErrorCodes.SequenceTooOld] = new(
            "SequenceTooOld",
            ErrorCategory.InvalidOperation,
            "An earlier attempt may have stored the message. Check with Get-WiberMessage."),
        [WiberErrorCodes.Overloaded] = new(
            "Overloaded", ErrorCategory.ResourceBusy, "The node is overloaded. Retry shortly.", EndsPipeline: true),
        [WiberErrorCodes.DiskFull] = new(
            "DiskFull",
            ErrorCategory.QuotaExceeded,
            "Free space with Remove-WiberTopic, or lower a topic's retention with Set-WiberTopic.",
            EndsPipeline: true),
        [WiberErrorCodes.ArchiveUnavailable] = new(
            "ArchiveUnavailable",
            ErrorCategory.ReadError,
            "No running node has an intact copy of the messages. Start the nodes that are down, and run Test-WiberCluster.",
            EndsPipeline: true),
        [WiberErrorCodes.InvalidAnswer] = new(
            "InvalidAnswer",
            ErrorCategory.ProtocolError,
            "The server at this address is not a Wiber node, or runs a different version. Check -Config or -Uri.",
            EndsPipeline: true),
        [WiberErrorCodes.Unauthorized] = new(
            "Unauthorized",
            ErrorCategory.AuthenticationError,
            "If the cluster has tokens, set $env:WIBER_TOKEN or specify -Token. To create a token, run `wiber token create`.",
            EndsPipeline: true),
        [WiberErrorCodes.Forbidden] = new(
            "Forbidden",
            ErrorCategory.PermissionDenied,
            "Use a token with a higher role (monitor, read, write, admin), or with rights to this topic or group."),
        [WiberErrorCodes.Untrusted] = new(
            "Untrusted",
            ErrorCategory.SecurityError,
            "Set [tls] in cluster.toml to the CA that signed the node's certificate. If you connect by address, set WIBER_CA instead.",
            EndsPipeline: true),
        [WiberErrorCodes.OtherCluster] = new(
            "OtherCluster",
            ErrorCategory.ResourceExists,
            "Choose different ports in cluster.toml, stop the other cluster, or select a different cluster with -Config.",
            EndsPipeline: true),
        [WiberErrorCodes.InvalidTopic] = new("InvalidTopic", ErrorCategory.InvalidArgument, $"{Capital(TopicName.Rule)}."),
        [WiberErrorCodes.UnknownTopic] = new(
            "UnknownTopic",
            ErrorCategory.ObjectNotFound,
            "Run Get-WiberTopic to list the topics, or New-WiberTopic to create one. Publishing also creates a topic, unless [topics] "
            + "auto_create is disabled in cluster.toml."),
        ["unknown_partition"] = new(
            "UnknownPartition", ErrorCategory.ObjectNotFound, "Run (Get-WiberTopic NAME).Partitions to list the partitions."),
        ["unknown_message"] = new(
            "UnknownMessage", ErrorCategory.ObjectNotFound, "Run Get-WiberMessage to list the messages and their offsets."),
        [WiberErrorCodes.UnknownPosition] = new(
            "UnknownPosition",
            ErrorCategory.ObjectNotFound,
            "The cluster was recreated after this position was issued. Start again with -From Earliest, or with -From Latest for new "
            + "messages only."),
        [WiberErrorCodes.NoAnswer] = new(
            "NoAnswer",
            ErrorCategory.OperationTimeout,
            "Make sure that a consumer of the topic replies with Send-WiberReply, or increase -TimeoutSeconds."),
        [WiberErrorCodes.UnknownNode] = new("UnknownNode", ErrorCategory.ObjectNotFound, "Run Get-WiberNode to list the nodes."),
        [WiberErrorCodes.LocalOnly] = new(
            "LocalOnly", ErrorCategory.PermissionDenied, "Run the command on the node's own machine."),
        [WiberErrorCodes.UnknownSchedule] = new("UnknownSchedule", ErrorCategory.ObjectNotFound, "Run Get-WiberSchedule to list the schedules."),
        [WiberErrorCodes.UnknownJob] = new(
            "UnknownJob", ErrorCategory.ObjectNotFound, "Run Get-WiberJob to find the ID.", EndsPipeline: true),
        [WiberErrorCodes.IdConflict] = new(
            "IdConflict", ErrorCategory.ResourceExists, "Give each payload its own -Id, or add -KeepFirst.", EndsPipeline: false),
        [WiberErrorCodes.RunConflict] = new(
            "RunConflict", ErrorCategory.InvalidOperation, "Run Get-WiberJob -Run to list its jobs.", EndsPipeline: true),
        [WiberErrorCodes.ScheduleExists] = new("ScheduleExists", ErrorCategory.ResourceExists, "Use -Force to replace the schedule."),
        [WiberErrorCodes.UnknownTransaction] = new(
            "UnknownTransaction", ErrorCategory.ObjectNotFound, "Run Get-WiberTransaction to list the open transactions."),
        [WiberErrorCodes.QuotaExceeded] = new(
            "QuotaExceeded", ErrorCategory.QuotaExceeded, "Run Get-WiberQuota. An admin can raise the quota with Set-WiberQuota."),
        [WiberErrorCodes.TokenExists] = new(
            "TokenExists", ErrorCategory.ResourceExists, "Choose another name, or run Update-WiberToken for a new secret."),
        [WiberErrorCodes.UnknownToken] = new(
            "UnknownToken", ErrorCategory.ObjectNotFound, "Run Get-WiberToken to list the tokens."),
        [WiberErrorCodes.TokensDisabled] = new(
            "TokensDisabled", ErrorCategory.NotEnabled, "Set tokens under [security] in cluster.toml, and restart the nodes."),
        [WiberErrorCodes.UnknownGroup] = new(
            "UnknownGroup",
            ErrorCategory.ObjectNotFound,
            "Run Get-WiberConsumerGroup to list the groups, or Get-WiberQueue to list the queues."),
        [WiberErrorCodes.UnknownMember] = new(
            "UnknownMember",
            ErrorCategory.ObjectNotFound,
            "The member's session expired because it sent no heartbeat in time. Run the command again to rejoin the group."),
        [WiberErrorCodes.MemberReplaced] = new(
            "MemberReplaced",
            ErrorCategory.ResourceExists,
            "Another consumer joined with the same -Member name. Give each consumer a unique name, or omit -Member.",
            EndsPipeline: true),
        ["group_active"] = new(
            "GroupActive",
            ErrorCategory.ResourceBusy,
            "Stop the group's consumers first. (Get-WiberConsumerGroup NAME).Members lists them."),
        ["topic_exists"] = new(
            "TopicExists", ErrorCategory.ResourceExists, "The topic exists with different settings. Use Set-WiberTopic to change them."),
        ["too_large"] = new(
            "TooLarge",
            ErrorCategory.LimitsExceeded,
            "Send a smaller message, or raise the limit with Set-WiberTopic -MessageBytesMax (up to 1 MiB)."),
        ["already_member"] = new("AlreadyMember", ErrorCategory.ResourceExists, "Run Get-WiberNode to list the nodes."),
        [WiberErrorCodes.ChangeInProgress] = new(
            "ChangeInProgress", ErrorCategory.ResourceBusy, "Only one node can be added or removed at a time. Retry shortly."),
        ["would_lose_quorum"] = new(
            "WouldLoseQuorum",
            ErrorCategory.InvalidOperation,
            "Start the nodes that are down first: Get-WiberNode | Start-WiberNode."),
        [WiberErrorCodes.NodeUnreachable] = new("NodeUnreachable", ErrorCategory.ConnectionError, "Start the node first: Start-WiberNode."),
    };

    /// <summary>Says how an exception is told; null for one that is a fault of the module itself.</summary>
    public static Failure? Find(Exception error) => error switch
    {
        CommandException own => own.Failure,
        WiberApiException api => ByCode.GetValueOrDefault(api.Code) ?? OfUnknownCode(api),
        SecurityFileException => new Failure(
            "SecurityFile",
            ErrorCategory.SecurityError,
            "See docs/guides/security.md for the locations and permissions of certificate and token files.",
            EndsPipeline: true),
        ClusterConfigException => new Failure(
            "InvalidConfig",
            ErrorCategory.InvalidData,
            "Create a cluster.toml with Start-WiberCluster -Nodes 3, or specify an existing one with -Config or WIBER_CONFIG. To connect "
            + "without a file, use Connect-WiberCluster -Uri.",
            EndsPipeline: true),
        NodeStartException => new Failure(
            "NodeStartFailed",
            ErrorCategory.OpenError,
            "The error message is the node's own output. Run Get-WiberLog to see what it logged before."),
        NodeControlException => new Failure(
            "NodeControlFailed",
            ErrorCategory.InvalidOperation,
            "From another machine, an admin token can stop and restart a node. Run any other command on the node's host.",
            EndsPipeline: true),
        RollingRestartException => new Failure("RollingRestartFailed", ErrorCategory.OperationStopped, Look, EndsPipeline: true),
        SetupException { IsInvalidInput: true } => new Failure(
            "InvalidArgument", ErrorCategory.InvalidArgument, "See the error message, and docs/guides/production.md."),
        SetupException => new Failure("SetupFailed", ErrorCategory.InvalidOperation, "Fix the cause, and run the cmdlet again."),
        MemberChangeException => new Failure("InvalidNode", ErrorCategory.InvalidArgument, "Run Get-WiberNode to list the nodes."),
        JobTimeoutException => new Failure(
            "Timeout",
            ErrorCategory.OperationTimeout,
            "The jobs continue. Check them with Get-WiberJob and their workers with Get-WiberQueue, or increase -Timeout."),
        TimeoutException { InnerException: WiberApiException cause } => new Failure(
            "Timeout", ErrorCategory.OperationTimeout, ByCode.GetValueOrDefault(cause.Code)?.Action ?? Look),
        TimeoutException => new Failure(
            "Timeout", ErrorCategory.OperationTimeout, "Run Test-WiberCluster to diagnose the problem, or retry."),
        FileNotFoundException { FileName: "wiber-node" or "wiber-node.exe" } => new Failure(
            "NodeExecutableNotFound", ErrorCategory.NotInstalled, "Set WIBER_NODE to the path of wiber-node.", EndsPipeline: true),
        FileNotFoundException or DirectoryNotFoundException => new Failure(
            "FileNotFound", ErrorCategory.ObjectNotFound, "Check the path."),
        UnauthorizedAccessException => new Failure(
            "AccessDenied", ErrorCategory.PermissionDenied, "Check that the current user has permission to access the file."),
        DamagedBatchException => new Failure(
            "DamagedAnswer", ErrorCategory.ReadError, "A response was corrupted in transit. Retry the read.", EndsPipeline: true),
        BackupException => new Failure(
            "BackupFailed", ErrorCategory.InvalidData, "Check the file and position in the error message. Nothing was changed."),
        IOException => new Failure("IOError", ErrorCategory.WriteError, "Check the path and the free disk space."),
        _ => null,
    };

    /// <summary>Nodes may refuse for reasons that this module does not know yet; their codes are told all the same.</summary>
    private static Failure OfUnknownCode(WiberApiException error) => new(
        PascalCase(error.Code),
        error.Status switch
        {
            400 => ErrorCategory.InvalidArgument,
            403 => ErrorCategory.PermissionDenied,
            404 => ErrorCategory.ObjectNotFound,
            409 => ErrorCategory.InvalidOperation,
            413 => ErrorCategory.LimitsExceeded,
            _ => ErrorCategory.InvalidResult,
        },
        "The node rejected the request. See the error message for the reason.");

    private static string PascalCase(string code) =>
        string.Concat(code.Split('_', StringSplitOptions.RemoveEmptyEntries).Select(Capital));

    private static string Capital(string text) => char.ToUpperInvariant(text[0]) + text[1..];
}

/// <summary>How a failure is told in PowerShell.</summary>
/// <param name="Id">The stable id, by which scripts know it.</param>
/// <param name="Category">The kind.</param>
/// <param name="Action">What to do about it.</param>
/// <param name="EndsPipeline">True if there is no use in going on with the next input.</param>
internal sealed record Failure(string Id, ErrorCategory Category, string Action, bool EndsPipeline = false)
{
    /// <summary>Whether it leaves work undone, so that the host shows it even if the error preference hides errors.</summary>
    public bool OverridesSilence { get; init; }
}

/// <summary>A cmdlet cannot do what it was asked for, for a reason of its own and not of the cluster.</summary>
public sealed class CommandException : Exception
{
    internal CommandException(Failure failure, string message, object? target = null, Exception? innerException = null)
        : base(message, innerException)
    {
        Failure = failure;
        Target = target;
    }

    /// <summary>What it was about, or null.</summary>
    public object? Target { get; }

    internal Failure Failure { get; }

    /// <summary>There is no such node.</summary>
    /// <param name="id">The id that was given.</param>
    /// <param name="known">The ids there are.</param>
    internal static CommandException UnknownNode(string id, IEnumerable<string> known) => new(
        new Failure("UnknownNode", ErrorCategory.ObjectNotFound, "Run Get-WiberNode to list the nodes."),
        $"node \"{id}\" does not exist; the nodes are {string.Join(", ", known)}",
        id);

    /// <summary>An argument cannot be used, or not together with another one.</summary>
    internal static CommandException InvalidArgument(string message, string action, object? target = null) => new(
        new Failure("InvalidArgument", ErrorCategory.InvalidArgument, action), message, target);
}
