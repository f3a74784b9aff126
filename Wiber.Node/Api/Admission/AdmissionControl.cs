using System.Text;
using Wiber.Client.Messages;
using Wiber.Client.Security;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// The one admission step: authorizes and validates the operations of every protocol, and checks them against the cluster's limits.
/// A protocol calls <see cref="Admit"/> when a request arrives. <see cref="LogProposer"/> accepts only log entries that have passed
/// the other methods, so a handler that omits the call still cannot change anything.
/// </summary>
/// <param name="needsTokens">Whether the cluster has API tokens. Without them every caller has every role.</param>
/// <param name="settings">The current settings for topics.</param>
/// <param name="broker">The state that the limits apply to.</param>
/// <param name="limits">The configured numbers of topics, partitions and groups.</param>
/// <param name="disk">The space that is left on the voters' disks.</param>
/// <param name="logger">Receives the audit log.</param>
/// <param name="delayed">Counts the delayed messages for quotas.</param>
/// <param name="clocks">The clocks of quotas.</param>
/// <param name="tokens">Lists the tokens, whose rights decide who owns a resource.</param>
internal sealed class AdmissionControl(
    bool needsTokens,
    LiveSettings settings,
    MessageBroker broker,
    ClusterLimits limits,
    DiskBudget disk,
    ILogger logger,
    DelayTally? delayed = null,
    QuotaClocks? clocks = null,
    Func<IEnumerable<TokenEntry>>? tokens = null)
{
    private readonly CommandRules _commands = new(settings, broker);

    public ClusterLimits Limits => limits;

    /// <summary>Whether an injected fault leaves no space for producers on any disk.</summary>
    public bool AreDisksFilled { get; set; }

    public AuditLog Audit { get; init; } = new(logger);

    public QuotaControl Quotas { get; } = new(
        broker,
        new ConnectedClients(),
        new DelayedWork(broker, delayed ?? new DelayTally()),
        new ClaimRules(broker, tokens ?? (() => [])),
        clocks ?? QuotaClocks.Stopped);

    /// <summary>Authorizes an operation and validates the name of its topic or group.</summary>
    /// <returns>The reason to reject it, or null if it is admitted.</returns>
    public Problem? Admit(in Operation operation)
    {
        Problem? problem = Authorize(operation) ?? ValidateName(operation);
        if (problem is null && operation.Caller.Grant is { } grant && RoleOf(operation.Action) == ApiRole.Admin)
        {
            Audit.Action(Describe(operation), grant.Name, isRead: operation.Caller.Request?.Method is "GET" or "HEAD");
        }

        return problem;
    }

    /// <summary>Logs that an operation is denied, and returns the problem. Every denial of a token passes through here.</summary>
    public Problem Deny(in Operation operation, Problem problem)
    {
        if (operation.Caller.Grant is { } grant)
        {
            Audit.Denied(Describe(operation), grant.Name);
        }

        return problem;
    }

    /// <summary>Like <see cref="Admit"/>, but throws.</summary>
    /// <exception cref="ProblemException">The operation is rejected.</exception>
    public void Require(in Operation operation) => ThrowIfRejected(Admit(operation));

    /// <summary>Admits a command to the log, according to its <see cref="BrokerCommand.Info"/>.</summary>
    /// <exception cref="ProblemException">The command is rejected.</exception>
    public void RequireCommand(in Caller caller, BrokerCommand command)
    {
        Operation operation = _commands.OperationOf(caller, command);
        ThrowIfRejected(Authorize(operation) ?? ValidateName(operation) ?? CommandRules.Validate(command));
        if (caller.Grant is { } grant && _commands.FindDeniedTopic(grant, command) is var (action, topic))
        {
            throw new ProblemException(
                Deny(new Operation(caller, action, topic), AccessProblems.Denied(grant, action, topic, autoCreate: false)));
        }

        if (CheckpointTopicRules.Check(broker, caller, command) is { } shared)
        {
            throw new ProblemException(Deny(operation, shared));
        }

        ThrowIfRejected(CommandRules.ValidateCompaction(command));
        ThrowIfRejected(QueueRules.Check(broker, caller, command) ?? QueueTopicRules.Check(broker, caller, command));
        ThrowIfRejected(CommandRules.ValidateTopicOptions(command));
        limits.Require(command);
        if (command is StageOffsets stage)
        {
            RequireCommand(caller, stage.Commit);
        }

        if (disk.IsDepleted && !command.Info.RunsOnFullDisk && disk.FullDisk is { } full)
        {
            throw new ProblemException(DiskFull(full));
        }
    }

    /// <summary>Admits a change of the cluster's members to the log.</summary>
    /// <exception cref="ProblemException">The change is rejected.</exception>
    public void RequireChange(in Caller caller, MembershipChange change) =>
        ThrowIfRejected(Authorize(new Operation(caller, ClientAction.ManageCluster)) ?? CommandRules.Validate(change));

    /// <summary>A delayed part must fit the topic in which it waits, and have the keys that its own topic requires.</summary>
    public BatchDestination FindDestination(in WritePart part)
    {
        var own = new BatchDestination(part.Topic.Name, part.Topic.Config);
        if (!part.IsDelayed)
        {
            return own;
        }

        TopicConfig waiting = broker.FindConfig(PlannedDelivery.WaitingTopic) ?? TopicConfig.Default;
        return new BatchDestination(PlannedDelivery.WaitingTopic, waiting) { RequiresKeys = own.RequiresKeys, DelayedFor = own.Topic };
    }

    /// <summary>Checks whether a batch of messages would be admitted to the log; see <see cref="AdmittedBatch"/>.</summary>
    /// <returns>The reason to reject it, or null.</returns>
    public Problem? CheckBatch(in Caller caller, in BatchDestination destination, in EncodedBatch batch)
    {
        if (Authorize(new Operation(caller, ClientAction.Publish, destination.DelayedFor ?? destination.Topic)) is { } denied)
        {
            return denied;
        }

        // Every node would stop at an entry whose header it cannot read.
        if (!MessageBatchReader.TryOpen(batch.Body, out MessageBatchReader header, out MessageBatchError error))
        {
            return destination.ProblemOf(error);
        }

        Invariant.Require(Ascii.Equals(header.Topic, destination.Topic));
        if (caller.Grant is { } grant && SharedTopics.Check(grant, destination.DelayedFor ?? destination.Topic, header) is { } foreign)
        {
            return Deny(new Operation(caller, ClientAction.Publish, destination.Topic), foreign);
        }

        return header.Partition >= destination.Partitions ? Problem.UnknownPartition(destination.Topic, header.Partition)
            : batch.LargestPayloadBytes > destination.PayloadBytesMax ? destination.ProblemOf(MessageBatchError.PayloadTooLarge)
            : destination.RequiresKeys && !batch.HasAllKeys() ? PublishProblems.MissingKey(destination.DelayedFor ?? destination.Topic)
            : destination.Topic == PlannedDelivery.WaitingTopic && broker.DelayedCount >= DelayedDelivery.WaitingMax
                ? PublishProblems.TooManyDelayed(DelayedDelivery.WaitingMax)
            : DeadLetterRules.Check(caller, destination, batch);
    }

    /// <inheritdoc cref="SharedTopics.Qualify"/>
    public EncodedBatch Qualify(Grant grant, in BatchDestination destination, in EncodedBatch batch) =>
        SharedTopics.Qualify(broker, grant, destination, batch);

    /// <summary>Counts a batch against the space that is left on the voters' disks.</summary>
    /// <returns>The reason to reject it, or null.</returns>
    public Problem? TakeDiskSpace(in Caller caller, in EncodedBatch batch)
    {
        if (AreDisksFilled && !caller.MayUseReserve)
        {
            return new Problem(
                StatusCodes.Status507InsufficientStorage, WiberErrorCodes.DiskFull, "an injected fault has filled the disks; nothing was stored");
        }

        return disk.Take(batch.Proposal.Record.Length, caller.MayUseReserve) is { } full ? DiskFull(full) : null;
    }

    /// <summary>Describes an HTTP request by its path, and adds a name that is not in the path.</summary>
    private static string Describe(in Operation operation) =>
        operation.Caller.Request is not { } request ? $"{operation.Action} {operation.Resource}".TrimEnd()
        : operation.Resource is not { } name || request.RouteValues.Values.Contains(name) ? $"{request.Method} {request.Path}"
        : $"{request.Method} {request.Path} ({operation.Action} {name})";

    private static Problem DiskFull(VoterDisk voter) => new(
        StatusCodes.Status507InsufficientStorage,
        WiberErrorCodes.DiskFull,
        $"{DiskWatch.Describe(voter)}; nothing was stored. Delete a topic, lower its retention or free disk space; "
        + "writes then resume automatically");

    private static void ThrowIfRejected(Problem? problem)
    {
        if (problem is not null)
        {
            throw new ProblemException(problem);
        }
    }

    private static Problem? ValidateName(in Operation operation) =>
        operation.Resource is not { } name || TopicName.TryValidate(name, out string problem) ? null
        : ActionRules.KindOf(operation.Action) == ResourceKind.TransactionalId ? null
        : ActionRules.KindOf(operation.Action) == ResourceKind.Group ? GroupProblems.ValidateName(name)
        : TopicProblems.InvalidSettings(problem);

    private Problem? Authorize(in Operation operation)
    {
        if (operation.Action == ClientAction.Handshake)
        {
            return null;
        }

        if (operation.Action == ClientAction.None)
        {
            return Deny(operation, AccessProblems.NoRule());
        }

        Caller caller = operation.Caller;
        return !needsTokens || caller.IsCluster ? null
            : caller.Grant is not { } grant ? AccessProblems.NoToken(caller.HowToAuthenticate)
            : Authorization.Admits(grant.Rights, operation.Action, operation.Resource, settings.Topics.AutoCreate) ? null
            : Deny(operation, AccessProblems.Denied(grant, operation.Action, operation.Resource, settings.Topics.AutoCreate));
    }

    private ApiRole? RoleOf(ClientAction action) => ActionRules.RoleOf(action, settings.Topics.AutoCreate);
}
