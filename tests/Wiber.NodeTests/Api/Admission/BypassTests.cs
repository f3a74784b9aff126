using Mono.Cecil;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Security;
using Wiber.Node;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Admission;

/// <summary>
/// Goal: a handler cannot change the cluster without admission. Method: the compiled node is searched for calls that propose to the
/// replica, and the one class that makes them is called as a handler that checks nothing would call it.
/// </summary>
public sealed class BypassTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    [Fact]
    public void Only_the_log_proposer_proposes_to_the_replica() => Assert.Equal(
        [nameof(LogProposer)],
        FindCallersInApi(method => method.DeclaringType.Name == nameof(ReplicaLoop) && method.Parameters.Any(parameter =>
            parameter.ParameterType.FullName.Contains(nameof(Proposal), StringComparison.Ordinal)
            || parameter.ParameterType.Name == nameof(MembershipChange))));

    /// <summary>A second way into the log would need one of these.</summary>
    [Theory]
    [InlineData(nameof(AdmittedBatch), nameof(AdmittedBatch.Admit), "Publisher")]
    [InlineData(nameof(WriteOperation), nameof(WriteOperation.Check), "Publisher WriteOperation")]
    [InlineData(nameof(KeyRules), nameof(KeyRules.PlanDeletions), "WriteOperation")]
    [InlineData(nameof(LogProposer), nameof(LogProposer.ProposeCleanUpAsync), "Publisher")]
    [InlineData(nameof(DelayedIdRules), nameof(DelayedIdRules.FindConflicts), "WriteOperation")]
    [InlineData(nameof(Originals), nameof(Originals.PayloadDiffers), "DelayedIdRules WriteResult")]
    public void Every_write_is_a_write_operation(string type, string name, string callers) =>
        Assert.Equal(callers, string.Join(' ', FindCallers("Wiber.Node", method => method.DeclaringType.Name == type && method.Name == name)));

    /// <summary>Background work needs no admission, so it could propose a batch directly. These classes pass theirs to a write operation.</summary>
    [Fact]
    public void Only_these_background_classes_encode_messages() => Assert.Equal(
        ["DeliveryRound", "DueSchedules", "QueueStep", "RoutedBatch"],
        FindCallers("Wiber.Node.Background", method => (method.DeclaringType.Name, method.Name)
            is (nameof(MessageBatchWriter), nameof(MessageBatchWriter.Begin)) or ("ScheduledRun", "Encode")));

    [Fact]
    public void Only_these_classes_act_without_a_token() => Assert.Equal(
        [
            "DeadCauseScan", "DelayedMessages", "GroupCoordinator", "MemberChanges", "MemberEviction", "PeerTokensEndpoint", "ProducerIds",
            "RestoreLogin",
        ],
        FindCallersInApi(method => method.DeclaringType.Name == nameof(Caller) && method.Name == $"get_{nameof(Caller.Cluster)}"));

    [Fact]
    public async Task A_command_is_authorized_by_what_it_does()
    {
        (BrokerCommand Command, ApiRole Role)[] commands =
        [
            (new CreateTopic("plain", TopicConfig.Default), ApiRole.Write),
            (new LeaveGroup("g", "m", LogIndex.Zero, LeaveReason.Left), ApiRole.Write),
            (new CreateTopic("tuned", TopicConfig.Default with { RetentionMs = 1 }), ApiRole.Admin),
            (new DeleteTopic("t"), ApiRole.Admin),
            (new DeleteMessage(99, 0, 0), ApiRole.Admin),
            (new DeleteGroup("g"), ApiRole.Admin),
        ];
        foreach ((BrokerCommand command, ApiRole role) in commands)
        {
            Assert.Equal(WiberErrorCodes.Unauthorized, await ProposeAsync(command, default));
            Assert.Equal(WiberErrorCodes.Forbidden, await ProposeAsync(command, CallerOf(role - 1)));
            Assert.Null(await ProposeAsync(command, CallerOf(role)));
        }
    }

    [Fact]
    public async Task An_operation_without_a_rule_is_denied_to_everyone()
    {
        foreach (Caller caller in (Caller[])[CallerOf(ApiRole.Admin), Caller.Cluster])
        {
            Assert.Equal(WiberErrorCodes.Forbidden, node.Get<AdmissionControl>().Admit(new Operation(caller, ClientAction.None))?.Code);
            Assert.Equal(WiberErrorCodes.Forbidden, await ProposeAsync(new RaiseVersion(ClusterVersion.First, LogIndex.Zero), caller));
        }
    }

    [Theory]
    [InlineData(ApiRole.Write, 1, 10, null)]
    [InlineData(ApiRole.Read, 1, 10, WiberErrorCodes.Forbidden)]
    [InlineData(ApiRole.Write, 2, 10, WiberErrorCodes.UnknownPartition)]
    [InlineData(ApiRole.Write, 1, 11, WiberErrorCodes.TooLarge)]
    public void A_batch_needs_a_writer_and_must_fit_its_topic(ApiRole role, int partition, int payloadBytes, string? code)
    {
        var writer = new MessageBatchWriter(LogRecordHeader.Bytes);
        writer.Begin("t", partition);
        Assert.True(writer.TryAdd(new MessageContent { Payload = new byte[payloadBytes] }, out _));

        Problem? problem = node.Get<AdmissionControl>().CheckBatch(
            CallerOf(role), new BatchDestination("t", Partitions: 2, PayloadBytesMax: 10), EncodedBatch.Seal(writer, payloadBytes));

        Assert.Equal(code, problem?.Code);
    }

    [Theory]
    [InlineData(ApiRole.Write, WiberErrorCodes.InvalidMessage)]
    [InlineData(ApiRole.Read, WiberErrorCodes.Forbidden)]
    public async Task Only_a_writer_learns_why_its_write_is_rejected(ApiRole role, string code)
    {
        await ProposeAsync(new CreateTopic("rejecting", TopicConfig.Default), Caller.Cluster);
        Node.Api.Publishing.Publisher publisher = node.Get<Node.Api.Publishing.Publisher>();
        TopicMetadata topic = node.Broker.FindTopic("rejecting")!;
        RoutedBatch batch = publisher.Context.Router.Begin(topic);
        Assert.True(batch.TryAdd(new() { Payload = "a" }, out _) && batch.TryAdd(new() { Payload = "b" }, out _));
        var write = new WriteOperation(publisher.Context, WritePolicy.WholeBatch, topic, batch) { ExpectedOffset = 0 };

        Assert.Equal(code, Assert.Throws<ProblemException>(() => publisher.Admit(CallerOf(role), write)).Problem.Code);
    }

    private static string[] FindCallersInApi(Func<MethodReference, bool> isCallee) => FindCallers("Wiber.Node.Api", isCallee);

    private static string[] FindCallers(string layer, Func<MethodReference, bool> isCallee)
    {
        using var module = ModuleDefinition.ReadModule(typeof(ReplicaLoop).Assembly.Location);
        return
        [
            .. module.Types
                .Where(type => type.Namespace.StartsWith(layer, StringComparison.Ordinal) && FindCalls(type).Any(isCallee))
                .Select(type => type.Name)
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Lambdas and async methods are compiled to nested types.</summary>
    private static IEnumerable<MethodReference> FindCalls(TypeDefinition type) => type.Methods
        .Where(method => method.HasBody)
        .SelectMany(method => method.Body.Instructions.Select(instruction => instruction.Operand).OfType<MethodReference>())
        .Concat(type.NestedTypes.SelectMany(FindCalls));

    private Caller CallerOf(ApiRole role) => new() { Grant = node.Get<NodeSecurity>().Tokens!.Find(node.TokenOf(role)) };

    private async Task<string?> ProposeAsync(BrokerCommand command, Caller caller)
    {
        try
        {
            await node.Get<LogProposer>().ProposeAsync(command, caller);
            return null;
        }
        catch (ProblemException exception)
        {
            return exception.Problem.Code;
        }
    }
}
