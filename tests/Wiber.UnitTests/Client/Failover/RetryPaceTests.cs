using Wiber.Client.Api;
using Wiber.Client.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>How long a caller waits after a refusal: as long as the node asked for and a little more, but not for ever.</summary>
public sealed class RetryPaceTests
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private readonly ManualClock _clock = new();

    [Theory]
    [InlineData(0, 0, 1)]
    [InlineData(1, 1, 2)]
    [InlineData(30, 30, 31)]
    [InlineData(86_400, 60, 61)]
    public void A_node_is_left_alone_as_long_as_it_asks_for_up_to_a_minute(int askedSeconds, int secondsMin, int secondsMax)
    {
        TimeSpan wait = new RetryPace(Directory()).After(Overloaded(askedSeconds), CallTimeout);
        Assert.InRange(wait, TimeSpan.FromSeconds(secondsMin), TimeSpan.FromSeconds(secondsMax));
    }

    [Fact]
    public void Callers_that_were_refused_together_do_not_come_back_together()
    {
        TimeSpan[] waits = [.. Enumerable.Range(0, 20).Select(_ => new RetryPace(Directory()).After(Overloaded(1), CallTimeout))];
        Assert.True(waits.Distinct().Count() > 1);
    }

    [Fact]
    public void The_backoff_grows_across_calls_in_an_outage_but_not_during_a_failover()
    {
        NodeDirectory directory = Directory();
        Assert.InRange(FailCall(directory, TimeSpan.FromSeconds(5)).Max().TotalMilliseconds, 1, 320);

        List<TimeSpan>[] calls = [.. Enumerable.Range(0, 9).Select(_ => FailCall(directory, CallTimeout))];
        Assert.InRange(calls[^6..].Sum(call => call.Count), 30, 130);
        Assert.All(calls, call => Assert.InRange(call.Sum(pause => pause.TotalSeconds), 9.6, 10));

        directory.Outage.NoteSuccess();
        Assert.InRange(FailCall(directory, TimeSpan.FromSeconds(5)).Max().TotalMilliseconds, 1, 320);
    }

    private NodeDirectory Directory() => new(new ClusterRoutes([new Uri("http://n1:1")])) { Outage = new OutageBackoff(_clock) };

    /// <summary>Returns the pause after each attempt of a call whose connections are refused.</summary>
    private List<TimeSpan> FailCall(NodeDirectory directory, TimeSpan left)
    {
        var refused = new Attempt(AttemptOutcome.NotDone) { Error = new WiberApiException(WiberErrorCodes.Unreachable, null, "refused") };
        var pace = new RetryPace(directory);
        List<TimeSpan> pauses = [];
        while (pace.After(refused, left) is var pause && pause < left)
        {
            pauses.Add(pause);
            left -= pause;
            _clock.Advance(pause);
        }

        return pauses;
    }

    private static Attempt Overloaded(int seconds) => new(AttemptOutcome.NotDone)
    {
        Error = new WiberApiException(WiberErrorCodes.Overloaded, 503, "too much to do"),
        RetryAfter = TimeSpan.FromSeconds(seconds),
    };
}
