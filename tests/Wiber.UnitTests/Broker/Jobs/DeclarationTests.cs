using Wiber.Fixtures.Broker;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Clock;

namespace Wiber.UnitTests.Broker.Jobs;

public sealed class DeclarationTests : IDisposable
{
    private readonly SqliteBench _bench = new();

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void A_consumer_that_joins_before_the_entry_leaves_the_topics_uncreated()
    {
        QueueDeclaration declaration = Declare("q", race: new JoinGroup("q", "m", "", 10_000, ["t"]));

        Assert.Equal(GroupStatus.PartitionsAssigned, declaration.Status);
        Assert.DoesNotContain(_bench.Broker.ListTopicNames(), new QueueTopics("q").Contains);
    }

    [Fact]
    public void A_topic_that_is_created_before_the_entry_still_keeps_unfinished_jobs()
    {
        QueueDeclaration declaration = Declare("q", race: new CreateTopic("q", TopicConfig.Default with { RetentionMessages = 1 }));

        _bench.Restart();
        Assert.Equal(GroupStatus.Steered, declaration.Status);
        Assert.True(_bench.Broker.FindConfig("q")!.DeletesFinished);
        Assert.NotNull(_bench.Broker.FindConfig("q.job-output"));
        Assert.NotNull(_bench.Broker.Jobs.FindPolicy("q"));
    }

    [Fact]
    public void No_retention_applies_to_the_letters_in_the_fallback_topic()
    {
        _bench.Apply(new CreateTopic("q.fallback.dead", TopicConfig.Default with { RetentionMs = 1 }));
        _bench.Broker.Apply(_bench.Log.AppendMessages("q.fallback.dead", new TestMessage("letter")));
        TrimPartitions? Plan() => _bench.Broker.PlanLogRetention(
            new RetentionLimits(1, 1), _ => new Timestamp(long.MaxValue), _bench.Broker.AppliedIndex);
        Assert.NotNull(Plan());

        Declare("q");

        Assert.Null(Plan());
        Assert.False(_bench.Broker.FindConfig("q.fallback.dead")!.HasRetention);
    }

    [Fact]
    public void The_limit_of_topics_applies_to_all_topics_of_a_declaration_together()
    {
        BrokerCommand command = ((QueueStep.Propose)new QueueDeclaration(_bench.Broker, "q", policy => policy).Run().First()).Command;

        Assert.Throws<ProblemException>(() => new ClusterLimits(new() { TopicsMax = 3 }, _bench.Broker).Require(command));
        new ClusterLimits(new() { TopicsMax = 4 }, _bench.Broker).Require(command);
    }

    /// <summary>Applies <paramref name="race"/> between the first plan and its entry.</summary>
    private QueueDeclaration Declare(string queue, BrokerCommand? race = null)
    {
        var declaration = new QueueDeclaration(_bench.Broker, queue, policy => policy);
        foreach (QueueStep.Propose step in declaration.Run().Cast<QueueStep.Propose>())
        {
            if (Interlocked.Exchange(ref race, null) is { } first)
            {
                _bench.Apply(first);
            }

            step.Outcome = _bench.Apply(step.Command);
        }

        return declaration;
    }
}
