using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Reading;

/// <summary>
/// A rewind changes the timestamps of later messages, and the time by which reads select those that were ahead.
/// </summary>
public sealed class RewindTests
{
    private const long Ahead = 9_000_000;

    private readonly TestLog _log = new();
    private readonly MessageBroker _broker;

    public RewindTests()
    {
        _broker = TestBroker.Open(new MemoryBrokerStore(), _log);
        _log.AppendTopic("t");
        Publish(1_000_000);
        Publish(2_000_000 + Ahead);
        _log.TimestampUs = 3_000_000 + Ahead;
        _log.AppendCommand(new RewindTime(3_000_000));

        // Enough to fill a block, which a filter can skip by its times.
        for (int i = 0; i < 600; i++)
        {
            Publish(4_000_000 + Ahead + i);
        }

        _broker.ApplyAll(_log);
    }

    [Fact]
    public void Only_later_messages_have_rewound_timestamps()
    {
        long[] expected = [1_000_000, 2_000_000 + Ahead, 4_000_000];
        using BatchReadResult batches = _broker.ReadBatches("t", 0, 0, int.MaxValue);

        Assert.Equal(expected, _broker.Read("t", 0, 0, 3, int.MaxValue).Messages.Select(message => message.TimestampUs));
        Assert.Equal(expected, batches.Batches.Take(3).Select(batch => batch.Place.TimestampUs));
        Assert.Equal(4_000_599, Assert.Single(_broker.ReadLast("t", 0, 1, 1).Messages).TimestampUs);
    }

    [Theory]
    [InlineData(1_000_001, 1)]
    [InlineData(3_000_000, 1)]
    [InlineData(3_000_001, 2)]
    [InlineData(4_000_300, 302)]
    public void A_seek_and_a_filter_treat_a_future_timestamp_as_that_of_the_rewind(long sinceUs, long offset)
    {
        var read = new TopicRead { Topic = "t", MessagesMax = 1, BytesMax = 1 };

        Assert.Equal(offset, _broker.FindByTime("t", 0, sinceUs)[0]);
        Assert.Equal(sinceUs > 3_000_000 ? 2 : 0, _broker.FindSearchRanges("t", 0, sinceUs)[^1].From);
        Assert.Equal(
            offset, _broker.Read(read with { Filter = new() { FromUs = sinceUs } }, TopicCursor.Start).Messages[0].Offset);
        Assert.Equal(
            offset - 1, _broker.ReadLast(read with { Filter = new() { UntilUs = sinceUs } }, LogPlace.End).Messages[0].Offset);
    }

    [Theory]
    [InlineData(5_000_000, 5_000_000)]
    [InlineData(3_000_000 + Ahead, 3_000_000 + Ahead + Ahead)]
    public void Retention_trusts_a_rewind_only_after_the_earlier_timestamps_have_passed(long clockUs, long expiredUs) =>
        Assert.Equal(expiredUs, new EntryAges([]).FindExpired(ageMs: 0, clockUs, nowUs: 0, _broker.Rewinds));

    [Fact]
    public void The_conversions_agree_for_any_sequence_of_rewinds()
    {
        var random = new Random(1);
        TimeRewinds rewinds = default;
        var stamped = new Dictionary<long, long>();
        for (long logUs = 100; logUs < 2_000; logUs += random.Next(2, 100))
        {
            stamped[logUs - 1] = rewinds.ToCluster(logUs - 1);
            rewinds = rewinds.Add(logUs, random.Next(1, 300));
            Assert.All(stamped, each => Assert.Equal(each.Value, rewinds.ToTimestamp(each.Key)));
            for (long us = 0; us < 400; us++)
            {
                Assert.True(rewinds.ToCluster(rewinds.ToLog(us) - 1) < us);
                Assert.Equal(us, rewinds.ToCluster(rewinds.ToLog(us)));
            }
        }

        Assert.Equal((long.MinValue, long.MaxValue), (rewinds.ToLog(long.MinValue), rewinds.ToLog(long.MaxValue)));
    }

    private void Publish(long logUs)
    {
        _log.TimestampUs = logUs;
        _log.AppendMessages("t", new TestMessage("m"));
    }
}
