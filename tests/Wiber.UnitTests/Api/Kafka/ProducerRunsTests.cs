using Wiber.Node.Api.Kafka;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Api.Kafka;

/// <summary>
/// Goal: a topic that was made again gets what a producer has under way from the first batch on, and no producer waits for ever. Method:
/// batches of five messages as a client sends them, over one connection.
/// </summary>
public sealed class ProducerRunsTests
{
    private const int Old = 1;
    private const int New = 2;

    private readonly ProducerRuns _runs = new();
    private Term _term = new(1);

    [Fact]
    public void What_follows_a_batch_that_found_no_topic_waits_until_that_comes_again()
    {
        Assert.False(Send(15, ProducerRuns.NoTopic));
        Assert.False(Send(20, New));
        Assert.False(Send(25, New));

        Assert.True(Send(15, New));
        Assert.True(Send(20, New));
        Assert.True(Send(25, New));
    }

    [Fact]
    public void What_follows_a_batch_that_the_node_had_no_room_for_waits_too()
    {
        Assert.True(Send(15, New));
        _runs.NoteRefused("t", 0);
        Assert.False(Send(20, New));

        Assert.True(Send(15, New));
        Assert.True(Send(20, New));
    }

    [Theory]
    [InlineData(15)]
    [InlineData(0)]
    public async Task What_follows_the_first_batch_of_a_connection_waits_for_its_end(int first)
    {
        var proposal = new PendingProposal(Proposal.Of(EntryKind.NoOp, []));
        var answered = new TaskCompletionSource();
        Assert.True(Send(first, New));
        _runs.NoteProposed("t", 0, proposal, answered.Task);

        ValueTask settled = _runs.SettleAsync("t", 0, CancellationToken.None);
        Assert.False(settled.IsCompleted);
        proposal.End(new ProposalResult(ProposalStatus.Overloaded));
        answered.SetResult();
        await settled;

        Assert.False(Send(first + 5, New));
        Assert.True(Send(first, New));
        Assert.True(Send(first + 5, New));
    }

    /// <summary>Whether the batch before it was answered is not known here, so it is sent again once.</summary>
    [Fact]
    public void What_follows_a_batch_for_the_topic_before_comes_again()
    {
        Assert.True(Send(15, Old));
        Assert.False(Send(20, New));

        Assert.True(Send(20, New));
        Assert.True(Send(25, New));
    }

    /// <summary>A leader that fell and rose again may have lost the one before.</summary>
    [Fact]
    public void What_follows_a_batch_of_an_earlier_term_comes_again()
    {
        Assert.True(Send(15, New));
        _term = new Term(2);
        Assert.False(Send(20, New));

        Assert.True(Send(15, New));
        Assert.True(Send(20, New));
    }

    [Fact]
    public void Who_gave_up_what_was_refused_goes_on()
    {
        Assert.False(Send(15, ProducerRuns.NoTopic));
        Assert.False(Send(30, New));
        Assert.True(Send(30, New));
        Assert.False(Send(35, ProducerRuns.NoTopic));
        Assert.True(Send(0, New));
        Assert.False(Send(5, ProducerRuns.NoTopic));
        Assert.True(Send(10, New, epoch: 1));
    }

    [Fact]
    public void Partitions_do_not_wait_for_each_other_and_numbers_begin_anew_behind_the_highest()
    {
        Assert.False(Send(int.MaxValue - 4, ProducerRuns.NoTopic));
        Assert.True(Send(0, New, partition: 1));
        Assert.False(Send(0, New));
        Assert.True(Send(int.MaxValue - 4, New));
    }

    [Fact]
    public void A_batch_says_for_which_topic_it_is_and_what_is_settled_before_it()
    {
        Assert.Null(Follow(0)!.Value.SettledFrom);
        Assert.Null(Follow(5)!.Value.SettledFrom);

        // Those in between were answered before, as these are sent again.
        Assert.Equal(6, Follow(5)!.Value.SettledFrom);
        Assert.Equal(10, Follow(20)!.Value.SettledFrom);
        Assert.Equal(RecordNumbers.MarkOf(New), Follow(25)!.Value.TopicMark);
        Assert.NotEqual(RecordNumbers.MarkOf(New), RecordNumbers.MarkOf(Old));
    }

    private bool Send(int first, int topic, short epoch = 0, int partition = 0) => Follow(first, topic, epoch, partition) is not null;

    private RecordNumbers? Follow(int first, int topic = New, short epoch = 0, int partition = 0) =>
        _runs.Follow("t", partition, topic, _term, new RecordNumbers(7, epoch, first), count: 5);
}
