using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Digests;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Background;

/// <summary>How the first node judges itself. The second node leads.</summary>
public sealed class DigestJobTests
{
    private readonly List<TestNode> _nodes = [];
    private long _nowMs;

    /// <summary>A letter is a node's state, and the text after it is the node's condition.</summary>
    [Theory]
    [InlineData("a", "confirmed")]
    [InlineData("a a b", "confirmed")]
    [InlineData("a a a:down", "confirmed")]
    [InlineData("a a:down a:down", "open")]
    [InlineData("b a a", "rebuilds")]
    [InlineData("b a a a b", "rebuilds")]
    [InlineData("b:learner a a", "rebuilds")]
    [InlineData("b:rebuilt a a", "diverged")]
    [InlineData("a b c", "disputed")]
    [InlineData("b a a:down", "disputed")]
    [InlineData("b a a:learner", "disputed")]
    [InlineData("b a a:foreign", "disputed")]
    [InlineData("b:learner a", "disputed")]
    [InlineData("b a a a:joiner a:joiner", "disputed")]
    [InlineData("b a:newer a:newer", "confirmed")]
    [InlineData("b a:newer a:down", "confirmed")]
    [InlineData("b a:newer a:silent", "open")]
    [InlineData("b a:newer a", "disputed")]
    public void Only_an_agreeing_majority_makes_a_node_request_a_rebuild(string nodes, string expected)
    {
        Start(nodes);

        Assert.Equal(expected, Run(rounds: 8));
        Assert.Equal(expected == "confirmed", _nodes[0].Job.IsTopicConfirmed(0));
    }

    [Fact]
    public void Nodes_that_are_never_at_the_same_index_still_compare()
    {
        Start("b a a");
        _nodes[0].Append();

        Assert.Equal("rebuilds", Run(rounds: 8, () => _nodes.ForEach(node => node.Append())));
    }

    [Fact]
    public void Changed_settings_wait_for_a_majority()
    {
        Start("a a a");
        Run(rounds: 2);
        _nodes.ForEach(node => node.Broker.Apply(node.Log.AppendTopic("new")));
        Assert.Equal((true, false), (_nodes[0].Job.IsTopicConfirmed(0), _nodes[0].Job.IsTopicConfirmed(1)));

        Run(rounds: 2);
        Assert.True(_nodes[0].Job.IsTopicConfirmed(1));
    }

    [Fact]
    public void A_leader_reports_that_it_gets_no_votes()
    {
        Start("a:silent a a:silent");
        Run(rounds: 61);

        Assert.Equal("overdue", _nodes[1].Outcome);
    }

    [Fact]
    public void A_returning_voter_ends_a_dispute()
    {
        Start("a b a:down");
        Assert.Equal("disputed", Run(rounds: 4));

        _nodes[2].Condition = "";
        Assert.Equal("confirmed", Run(rounds: 2));
    }

    private void Start(string nodes) =>
        _nodes.AddRange(nodes.Split(' ').Select((text, number) => new TestNode(_nodes, number, text[0], text[1..].TrimStart(':'))));

    private string Run(int rounds, Action? between = null)
    {
        for (int round = 0; round < rounds; round++)
        {
            _nowMs += 1_000;
            _nodes.Where(node => node.Condition != "down").ToList().ForEach(node => node.Run(_nowMs));
            between?.Invoke();
        }

        return _nodes[0].Outcome;
    }

    private sealed class TestNode
    {
        private readonly Member _member;

        public TestNode(List<TestNode> nodes, int number, char state, string condition)
        {
            Condition = condition;
            MemberRole role = Enum.TryParse(condition, ignoreCase: true, out MemberRole named) ? named : MemberRole.Voter;
            _member = new Member(new NodeId($"n{number}", (ulong)number), role, "localhost", 1 + number, 100 + number);
            Broker = TestBroker.Open(new MemoryBrokerStore(), Log);
            Broker.Apply(Log.AppendTopic("t", TopicConfig.Default with { RetentionMessages = state }));
            var parts = new DigestParts(_member.Id, Broker)
            {
                Status = () => new ReplicaStatus(
                    number == 1 ? Role.Leader : Role.Follower, new Term(1), new NodeId("n1", 1), default, default, default, 0, [],
                    new Membership(nodes.Select(node => node._member)), default, AwaitsSnapshot: false),
                IsConnected = id => nodes[(int)id.Disk].Condition != "down",
                Poll = (member, request, onEnd) => nodes[(int)member.Id.Disk].Respond(request, onEnd),
                RebuildAllowedAtMs = condition == "rebuilt" ? 4_000 : 0,
            };
            Job = new DigestJob(parts, NullLogger.Instance);
        }

        public TestLog Log { get; } = new();

        public MessageBroker Broker { get; }

        public DigestJob Job { get; }

        public string Condition { get; set; }

        public string Outcome { get; private set; } = "";

        public void Append()
        {
            Log.TimestampUs += 2_000_000;
            Broker.Apply(Log.AppendNoOp());
        }

        public void Run(long nowMs)
        {
            Outcome = Record.Exception(() => Assert.Empty(Job.Run(nowMs))) switch
            {
                null when Job.RebuildCause is not null => "rebuilds",
                null => Job.IsDiverged ? "diverged" : Job.IsConfirmed ? "confirmed" : "open",
                UnconfirmedStateException => Job.IsDisputed ? "disputed" : "overdue",
                var other => other.ToString(),
            };
        }

        private void Respond(PeerDigestsRequest request, Action<PeerDigests?> onEnd)
        {
            PeerDigests report = Job.Report(request, Condition != "unhealthy");
            if (Condition != "silent")
            {
                onEnd(Condition == "newer" ? report with { Version = 99 } : Condition == "foreign" ? report with { Disk = 99 } : report);
            }
        }
    }
}
