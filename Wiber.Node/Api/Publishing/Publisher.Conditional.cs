using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Publishing;

// Conditional publishing. The leader adds the condition to the entry; BatchApplier evaluates it.
internal sealed partial class Publisher
{
    /// <summary>Finds the topic of a conditional message. It is never created, because it would not be compacted.</summary>
    /// <exception cref="ProblemException">The topic does not support conditions.</exception>
    public async ValueTask<TopicDescription> FindConditionalTopicAsync(string name, CancellationToken aborted)
    {
        // The key witness comes from the applied state, and an outdated one would fail a valid condition.
        await gate.ConfirmTermAsync(aborted);
        if (broker.FindDestination(name) is { Config.Compaction: not null } known && broker.CountUnindexed(name) == 0)
        {
            return known;
        }

        // A new leader may not have applied the entry that creates or alters the topic.
        await gate.ConfirmAsync(aborted);
        TopicDescription compacted = broker.FindTopic(name) switch
        {
            null => throw new ProblemException(Problem.UnknownTopic(name) with
            {
                Detail = $"topic \"{name}\" does not exist, and an expected offset requires a compacted topic; create it with: "
                    + $"wiber topics create {name} --compact",
            }),
            { Config.Compaction: null } => throw new ProblemException(PublishProblems.NotCompacted(name)),
            var topic => topic,
        };
        CompactionSettings.RequireIndexed(broker, name);
        return compacted;
    }

    /// <summary>Always waits for a quorum, because only a committed entry has an outcome.</summary>
    /// <exception cref="ProblemException">The message is rejected.</exception>
    public Task<PublishResult> StoreConditionalAsync(in Caller caller, TopicDescription topic, RoutedBatch batch, long expectedOffset)
    {
        if (batch.Count != 1 || batch.HasDelayed)
        {
            throw new ProblemException(Problem.InvalidMessage(batch.HasDelayed
                ? "a message with an expected offset cannot be delayed; nothing was stored"
                : $"a request with an expected offset must contain exactly one message, not {batch.Count}; nothing was stored"));
        }

        EncodedBatch plain = batch.Seal(0);
        RequireNoWaitingConflict(topic.Name, plain.Body);
        EncodedBatch conditional =
            plain with { Proposal = Proposal.Of(EntryKind.Messages, broker.AddCondition(plain.Body, expectedOffset)) };
        PendingBatch[] parts = [new(AdmittedBatch.Admit(admission, caller, topic, conditional)) { ContinuesInline = !topic.Config.FollowsKeys }];
        return ProposeAsync(topic, parts);
    }
}
