using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.UnitTests.Broker.Groups;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>The rules of one group with a clock that is set by hand, on a log that takes every command at once, or none.</summary>
internal sealed class CoordinatorBench
{
    private static readonly KafkaClient Client = new("app", "10.0.0.1");

    private readonly GroupBench _log = new();

    public CoordinatorBench()
    {
        _log.CreateTopic("t", 4, endOffset: 100);
        Group = Open();
    }

    /// <summary>The rules, as the node that leads has them.</summary>
    public CoordinatedGroup Group { get; private set; }

    public GroupBench Log => _log;

    public ClassicView? Logged => _log.Groups.FindClassic("g");

    public long NowMs { get; private set; } = 1_000_000;

    /// <summary>Whether proposals come to nothing.</summary>
    public bool IsStuck { get; set; }

    /// <summary>The bytes that follow the topics in the metadata of joins.</summary>
    public byte[] UserData { get; set; } = [];

    /// <summary>Another node leads, which knows only the log.</summary>
    public void ChangeLeader() => Group = Open();

    /// <summary>Lets time pass, in steps as the coordinator looks at it, while members that wait for nothing send heartbeats.</summary>
    public void Pass(int milliseconds, params string[] alive)
    {
        for (long end = NowMs + milliseconds; NowMs < end;)
        {
            NowMs += Math.Min(50, end - NowMs);
            Group.Tick(NowMs);
            foreach (string member in alive)
            {
                Beat(member);
            }

            Write();
        }
    }

    /// <summary>Brings into the log what is to be there.</summary>
    public void Write()
    {
        while (!IsStuck && Group.FindWrite() is { } command)
        {
            Group.NoteWritten(command, _log.Apply(command).Status, NowMs);
        }
    }

    /// <summary>Joins as clients of today do: asks for an id, then joins by it.</summary>
    public (string Id, Task<JoinGroupResponse> Answer) JoinAnew()
    {
        JoinGroupResponse given = Join("").Now();
        Assert.Equal(KafkaError.MemberIdRequired, (KafkaError)given.ErrorCode);
        return (given.MemberId, Join(given.MemberId));
    }

    public Task<JoinGroupResponse> Join(
        string member, string? instance = null, string topics = "t", short version = 9, string type = "consumer", params string[] protocols)
    {
        Task<JoinGroupResponse> answer = Group.Join(
            new JoinGroupRequest
            {
                GroupId = "g",
                MemberId = member,
                GroupInstanceId = instance,
                SessionTimeoutMs = 10_000,
                RebalanceTimeoutMs = 60_000,
                ProtocolType = type,
                Protocols =
                [
                    .. (protocols.Length == 0 ? ["range"] : protocols).Select(protocol =>
                        new JoinGroupRequest.JoinGroupRequestProtocol
                        {
                            Name = protocol,
                            Metadata = (byte[])[.. ConsumerProtocol.WriteTopics(topics.Split(' ')), .. UserData],
                        }),
                ],
            },
            version,
            Client,
            NowMs);
        Write();
        return answer;
    }

    /// <summary>Asks for the assignment; the leader of the group gives each of the others its number among them.</summary>
    public Task<SyncGroupResponse> Sync(JoinGroupResponse joined, string? instance = null)
    {
        Task<SyncGroupResponse> answer = Group.Sync(
            new SyncGroupRequest
            {
                GroupId = "g",
                MemberId = joined.MemberId,
                GroupInstanceId = instance,
                GenerationId = joined.GenerationId,
                ProtocolType = joined.ProtocolType,
                ProtocolName = joined.ProtocolName,
                Assignments =
                [
                    .. joined.Members.Select((member, number) => new SyncGroupRequest.SyncGroupRequestAssignment
                    {
                        MemberId = member.MemberId,
                        Assignment = new[] { (byte)number },
                    }),
                ],
            },
            NowMs);
        Write();
        return answer;
    }

    public KafkaError Beat(string member, int? generation = null, string? instance = null) => Group.Beat(
        new HeartbeatRequest { MemberId = member, GenerationId = generation ?? Group.Generation, GroupInstanceId = instance }, NowMs);

    public KafkaError Commit(string member, int generation, string? instance = null) => Group.CheckCommit(
        new OffsetCommitRequest { MemberId = member, GenerationIdOrMemberEpoch = generation, GroupInstanceId = instance },
        isTransactional: false,
        NowMs).Error;

    public KafkaError Leave(string member, string? instance = null)
    {
        KafkaError error = Group.Leave(member, instance, NowMs);
        Write();
        return error;
    }

    /// <summary>Has so many members come together, and each know what it has.</summary>
    /// <returns>What they got as they joined, the leader of the group first.</returns>
    public JoinGroupResponse[] Gather(int count)
    {
        Task<JoinGroupResponse>[] joins = [.. Enumerable.Range(0, count).Select(_ => JoinAnew().Answer)];
        Pass(CoordinatedGroup.GatheringMs);
        return Share([.. joins.Select(join => join.Now())]);
    }

    /// <summary>Has members that joined ask for what they get.</summary>
    public JoinGroupResponse[] Share(params JoinGroupResponse[] joined)
    {
        Assert.All(joined, each => Assert.Equal(KafkaError.None, (KafkaError)each.ErrorCode));
        JoinGroupResponse[] sorted = [.. joined.OrderByDescending(each => each.Leader == each.MemberId)];
        Task<SyncGroupResponse>[] syncs = [.. sorted.Reverse().Select(each => Sync(each))];
        Assert.All(syncs, sync => Assert.Equal(KafkaError.None, (KafkaError)sync.Now().ErrorCode));
        Assert.Equal(CoordinatedPhase.Stable, Group.Phase);
        return sorted;
    }

    private CoordinatedGroup Open() => new("g", () => Logged, NowMs);
}

/// <summary>Answers that are there or not: no test waits for one.</summary>
internal static class AnswerExtensions
{
    public static T Now<T>(this Task<T> answer)
    {
        Assert.True(answer.IsCompleted);
        return answer.GetAwaiter().GetResult();
    }
}
