using Wiber.Client.Api;
using Wiber.Node.Replica;

namespace Wiber.UnitTests.Replica;

/// <summary>Goal: the record is bounded, repeats evict nothing, and a reader's position survives a restart.</summary>
public sealed class RaftEventRecordTests
{
    private readonly SetClock _time = new();

    [Fact]
    public void Keeps_the_latest_events()
    {
        RaftEventRecord record = Start();

        for (int term = 1; term <= RaftEventRecord.Capacity + 5; term++)
        {
            record.Add(Event("leads", term));
        }

        Assert.Equal(Enumerable.Range(6, RaftEventRecord.Capacity), record.Read(0).Events.Select(each => (int)each.Term));
    }

    [Fact]
    public void Counts_alternating_repeats_until_they_pause()
    {
        RaftEventRecord record = Start();
        for (int i = 0; i < 2_000; i++)
        {
            record.Add(Event(i % 2 == 0 ? "asks" : "gives up"));
            _time.Advance(TimeSpan.FromMilliseconds(300));
        }

        _time.Advance(TimeSpan.FromSeconds(2));
        record.Add(Event("asks"));

        Assert.Equal([("asks", 1_000), ("gives up", 1_000), ("asks", 1)], record.Read(0).Events.Select(each => (each.Text, each.Count)));
    }

    [Fact]
    public void A_position_returns_only_newer_events_even_after_a_restart()
    {
        RaftEventRecord record = Start();
        record.Add(Event("first"));
        long next = record.Read(0).Next;
        Assert.Empty(record.Read(next).Events);

        _time.Advance(TimeSpan.FromSeconds(1));
        record = Start();
        record.Add(Event("second"));
        record.Add(Event("third"));

        Assert.Equal(["second", "third"], record.Read(next).Events.Select(each => each.Text));
    }

    private RaftEventRecord Start() => new(_time, TimeSpan.FromSeconds(2));

    private static RaftEvent Event(string text, long term = 1) => new() { Node = "n1", Kind = "candidate", Term = term, Text = text, Reason = "" };

    private sealed class SetClock : TimeProvider
    {
        private DateTimeOffset _now = DateTimeOffset.UnixEpoch.AddYears(56);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => _now;

        public override long GetTimestamp() => _now.Ticks;

        public void Advance(TimeSpan time) => _now += time;
    }
}
