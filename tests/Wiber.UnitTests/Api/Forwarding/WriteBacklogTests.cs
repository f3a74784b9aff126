using Wiber.Node.Api.Forwarding;

namespace Wiber.UnitTests.Api.Forwarding;

/// <summary>Goal: a leader reports the age of its oldest write only while that write advances. Method: samples with made-up times.</summary>
public sealed class WriteBacklogTests
{
    private readonly WriteBacklog _backlog = new();

    [Fact]
    public void The_age_is_that_of_the_oldest_unapplied_entry()
    {
        Assert.Null(_backlog.FindAges(new(Time: 0, LastIndex: 10, AppliedIndex: 5, ProgressCount: 1))?.Write);
        Assert.Equal(1_000, _backlog.FindAges(new(1_000, 20, 5, 2))?.Write);
        Assert.Equal(2_000, _backlog.FindAges(new(3_000, 20, 10, 2))?.Write);
        Assert.Equal(0, _backlog.FindAges(new(4_000, 30, 20, 2))?.Write);
        Assert.Null(_backlog.FindAges(new(5_000, 40, 20, 2))?.Write);
    }

    [Fact]
    public void An_upload_counts_while_it_arrives_and_while_it_is_replicated()
    {
        long lastInput = 900;
        _backlog.Add(new Upload(Start: 0, () => lastInput));
        Assert.Equal((1_000, 0), _backlog.FindAges(new(1_000, 5, 5, 0)));
        Assert.Null(_backlog.FindAges(new(2_000, 5, 5, 0))?.Write);

        lastInput = 20_000;
        _backlog.FindAges(new(21_000, 6, 5, 1));
        Assert.Equal(24_000, _backlog.FindAges(new(24_000, 6, 5, 2))?.Write);

        // An upload that stalled long before the oldest entry was appended is not that entry.
        lastInput = 10_000;
        Assert.Equal(4_000, _backlog.FindAges(new(25_000, 6, 5, 3))?.Write);
    }
}
