using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Fixtures.Broker;
using Wiber.Fuzz.Corpus;
using Wiber.Node;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Platform.Security;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Api.Admission;

/// <summary>Admission enforces the right and the disk rule that a command declares.</summary>
public sealed class CommandAdmissionTests
{
    private readonly TestLog _log = new();
    private readonly DiskBudget _disk = new();
    private readonly MessageBroker _broker;
    private readonly AdmissionControl _admission;

    public CommandAdmissionTests()
    {
        var node = new NodeConfig { Id = "n1", Host = "127.0.0.1", Port = 9101, PeerPort = 10101 };
        var cluster = new ClusterConfig("test", Path.GetFullPath(ClusterConfig.DefaultFileName), "data", new(), [node]);
        var settings = new LiveSettings(cluster, node, () => cluster);
        _broker = new MessageBroker(new MemoryBrokerStore(), _log);
        _admission = new AdmissionControl(
            needsTokens: true, settings, _broker, new ClusterLimits(cluster.Limits, _broker), _disk, NullLogger.Instance);
    }

    [Fact]
    public void An_admin_can_propose_every_command_that_is_not_internal() => Assert.All(SampleCommands.All, command =>
    {
        // The state has no queue, and that is checked after the rights.
        string? admitted = command is JoinGroup { IsQueue: true } or LimitQueue ? "unknown_group" : null;
        Assert.Equal(command.Info.Right == ClientAction.None ? WiberErrorCodes.Forbidden : admitted, FindError("root", ApiRole.Admin, command));
    });

    [Fact]
    public void A_reader_cannot_propose_any_command() =>
        Assert.All(SampleCommands.All, command => Assert.Equal(WiberErrorCodes.Forbidden, FindError("ana", ApiRole.Read, command)));

    [Theory]
    [InlineData("shop", ApiRole.Write)]
    [InlineData("root", ApiRole.Admin)]
    public void Its_owner_or_a_manager_can_stop_a_schedule_on_a_depleted_disk(string token, ApiRole role)
    {
        PutSchedule put = SampleCommands.All.OfType<PutSchedule>().First(each => each.Definition.Owner == "shop");
        Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        Apply(new CreateTopic(put.Definition.Topic, TopicConfig.Default));
        Apply(put);
        LogIndex version = _broker.Schedules.Find(put.Name)!.Version;
        var full = new VoterDisk(new NodeId("n1"), new PeerDisk { Node = "n1", IsExhausted = true });
        _disk.Update([full], majority: 1, logBytes: 0, isBallastLow: true, isLeader: true);

        Assert.Equal(WiberErrorCodes.DiskFull, FindError(token, role, put with { Name = "another" }));
        Assert.Null(FindError(token, role, new PlanSchedule(put.Name, version, ScheduleState.Paused, 0)));
        Assert.Null(FindError(token, role, new RemoveSchedule(put.Name, version)));
    }

    private void Apply(BrokerCommand command) => _broker.Apply(_log.AppendCommand(command));

    private string? FindError(string token, ApiRole role, BrokerCommand command)
    {
        var caller = new Caller { Grant = new Grant(new TokenEntry(token, role, default)) };
        return Record.Exception(() => _admission.RequireCommand(caller, command)) is { } error
            ? Assert.IsType<ProblemException>(error).Problem.Code
            : null;
    }
}
