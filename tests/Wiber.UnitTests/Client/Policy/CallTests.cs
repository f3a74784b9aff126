using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Simulation.Clients.Transport;

namespace Wiber.UnitTests.Client.Policy;

/// <summary>Goal: a call finds the leader, backs off, and times out only without progress. Times are simulated.</summary>
public sealed class CallTests
{
    private readonly PolicyBench _bench = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_that_only_this_client_cannot_reach_gets_its_requests_through_a_follower(bool isSilent)
    {
        _bench.Change(0, isSilent ? HostCondition.Dropping : HostCondition.Down);

        SimulatedCall call = _bench.Write((_, request) => _bench.After(0, request.IsToForward ? null : _bench.RedirectTo(0)));

        Assert.NotNull(_bench.Finish(call).End!.Result);
        Assert.InRange(_bench.Now, 1_000, 1_500);
    }

    /// <summary>Each duration of the outage ends it at another point of the call's round.</summary>
    [Fact]
    public void A_leader_that_has_restarted_gets_its_requests_directly() => Assert.All(Enumerable.Range(0, 10), i =>
    {
        var bench = new PolicyBench();
        Array.ForEach([0, 1, 2], host => bench.Change(host, HostCondition.Down));
        SimulatedCall call = bench.Write((host, request) =>
            bench.After(0, host.Number == 0 || request.IsToForward ? null : bench.RedirectTo(0)));
        bench.Advance(2_000 + (i * 100));

        Array.ForEach([0, 1, 2], host => bench.Change(host, HostCondition.Healthy));

        Assert.Equal(0, PolicyBench.HostsOf(bench.Finish(call)).Last());
    });

    [Fact]
    public void If_followers_do_not_forward_the_error_names_the_unreachable_leader()
    {
        var bench = new PolicyBench(hosts: 2);
        bench.Change(0, HostCondition.Down);

        SimulatedCall call = bench.Finish(bench.Write((_, _) => bench.After(0, bench.RedirectTo(0))));

        Assert.Contains("can reach a follower but not the leader", call.End!.Error!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_that_has_timed_out_is_not_asked_twice_in_a_row()
    {
        SimulatedCall call = _bench.Write((host, _) =>
            _bench.After(host.Number == 1 ? Timing.Forever : 0, host.Number == 0 ? _bench.RedirectTo(1) : null));

        Assert.Equal([0, 1, 2], PolicyBench.HostsOf(_bench.Finish(call)));
    }

    /// <summary>Each timeout puts the last attempt at another distance from the deadline.</summary>
    [Fact]
    public void Slow_nodes_that_wait_for_a_leader_in_vain_leave_no_outcome_unknown() => Assert.All(Enumerable.Range(0, 40), i =>
    {
        var bench = new PolicyBench(new WiberClientOptions { CallTimeout = TimeSpan.FromMilliseconds(4_000 + (i * 20)) });
        Attempt noLeader = SimulatedTransport.Failure(AttemptOutcome.NotDone, WiberErrorCodes.NoLeader, 503);

        SimulatedCall call = bench.Finish(bench.Write((_, request) => bench.After(request.LeaderWait.ToMs() + 100, noLeader)));

        Assert.Equal(WiberErrorCodes.NoLeader, call.End!.Error!.Code);
    });

    [Fact]
    public void A_call_continues_the_search_of_one_that_has_timed_out()
    {
        var bench = new PolicyBench(new WiberClientOptions { CallTimeout = TimeSpan.FromMilliseconds(200) });
        Attempt noLeader = SimulatedTransport.Failure(AttemptOutcome.NotDone, WiberErrorCodes.NoLeader, 503);
        SimulatedCall Write() => bench.Finish(bench.Write((host, _) => bench.After(80, host.Number == 2 ? null : noLeader)));

        Assert.Equal([0, 1], PolicyBench.HostsOf(Write()));
        Assert.Equal([2], PolicyBench.HostsOf(Write()));
    }

    [Fact]
    public void An_unconfirmed_attempt_outweighs_later_refused_connections()
    {
        SimulatedCall call = _bench.Write((_, _) => _bench.After(100));

        Array.ForEach([0, 1, 2], host => _bench.Change(host, HostCondition.Down));

        Assert.True(_bench.Finish(call).End!.Error!.MayBeStored);
        Assert.False(_bench.Finish(_bench.Write()).End!.Error!.MayBeStored);
    }

    [Theory]
    [InlineData(true, 10_000)]
    [InlineData(false, 60_000)]
    public void Progress_restarts_an_idle_timeout_but_not_a_deadline(bool isDeadline, int endMs)
    {
        var options = new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(10) };
        var bench = new PolicyBench(isDeadline ? options : options.WithIdleTimeout(options.CallTimeout));

        SimulatedCall call = bench.Finish(bench.Read(downloadMs: 60_000));

        Assert.Equal((endMs, isDeadline, 1), ((int)bench.Now, call.End!.Result is null, call.Attempts.Count));
    }

    [Fact]
    public void A_timeout_shorter_than_two_samples_does_not_end_a_transfer()
    {
        var bench = new PolicyBench(new WiberClientOptions { AttemptTimeout = TimeSpan.FromMilliseconds(300) });

        Assert.Single(bench.Finish(bench.Read(downloadMs: 20_000)).Attempts);
    }

    [Fact]
    public void A_transfer_that_keeps_breaking_times_out()
    {
        var bench = new PolicyBench(hosts: 1);
        SimulatedCall call = bench.Read(downloadMs: 60_000);

        for (int i = 0; i < 20; i++)
        {
            bench.Change(0, i % 2 == 0 ? HostCondition.Healthy : HostCondition.Down);
            bench.Advance(i % 2 == 0 ? 3_000 : 10);
        }

        Assert.NotNull(call.End?.Error);
    }

    [Fact]
    public void The_transfer_of_another_request_keeps_a_request_waiting_for_a_limited_time()
    {
        _bench.Read(downloadMs: 100_000);

        SimulatedCall call = _bench.Finish(_bench.Write((host, _) => _bench.After(host.Number == 0 ? Timing.Forever : 0)));

        Assert.InRange(call.Attempts[1].Pending.Start, 48_000, 48_020);
    }

    [Theory]
    [InlineData("20000 20000", 1)]
    [InlineData("20000 0", 2)]
    public void A_small_write_is_resent_only_if_the_leader_holds_no_entry(string ages, int attempts)
    {
        _bench.Hosts[0].Progress = ages;

        SimulatedCall call = _bench.Finish(_bench.Write((host, _) => _bench.After(host.Number == 0 ? 20_000 : 0)));

        Assert.Equal((attempts, true), (call.Attempts.Count, call.End!.Result is not null));
    }

    [Theory]
    [InlineData(300_000, "290000 0", true)]
    [InlineData(300_000, "20000 0", false)]
    [InlineData(900_000, "890000 0", false)]
    [InlineData(900_000, "890000 890000", true)]
    public void A_report_explains_a_wait_of_about_its_age(long waitedMs, string ages, bool isHeld)
    {
        var progress = new NodeProgress();

        progress.NoteReport(ages, now: waitedMs);

        Assert.Equal(isHeld, progress.FindHeld(quietSince: 0, bodyBytes: 1 << 20) > 0);
    }

    [Theory]
    [InlineData(429, null, true)]
    [InlineData(503, "0 0", true)]
    [InlineData(503, null, false)]
    public void Backpressure_counts_as_progress_if_the_node_throttles_or_replicates(int status, string? ages, bool succeeds)
    {
        var bench = new PolicyBench(hosts: 1);
        bench.Hosts[0].Progress = ages;

        SimulatedCall call = bench.Write((_, _) => bench.After(0, bench.Now < 60_000 ? Overloaded(status, seconds: 1) : null));

        Assert.Equal(succeeds, bench.Finish(call).End!.Result is not null);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(30, 30_000)]
    [InlineData(86_400, 60_000)]
    public void The_backoff_is_the_Retry_After_up_to_a_minute_plus_jitter(int seconds, int expectedMs)
    {
        Backoff backoff = _bench.Transport.Policy.Backoff;

        long[] delays = [.. Enumerable.Range(0, 20).Select(_ => backoff.NoteFailure(Overloaded(503, seconds), round: 0, leftMs: 10_000))];

        Assert.All(delays, delay => Assert.InRange(delay - expectedMs, 10, 20));
        Assert.NotEqual(delays.Min(), delays.Max());
    }

    [Fact]
    public void The_backoff_grows_across_calls_in_an_outage_but_not_during_a_failover()
    {
        var bench = new PolicyBench(hosts: 1);
        for (int outage = 0; outage < 2; outage++)
        {
            bench.Change(0, HostCondition.Down);
            long[][] calls =
                [.. Enumerable.Range(0, 9).Select(_ => bench.Finish(bench.Write()).Attempts.Select(each => each.Pending.Start).ToArray())];
            bench.Change(0, HostCondition.Healthy);
            bench.Write();

            long[] failover = [.. calls[0].Where(start => start < calls[0][0] + 5_000)];
            Assert.InRange(failover.Zip(failover[1..], (before, after) => after - before).Max(), 160, 320);
            Assert.InRange(calls[^1].Length, 8, 20);
            Assert.All(calls, starts => Assert.InRange(starts[^1] - starts[0], 9_600, 10_000));
        }
    }

    [Fact]
    public void The_default_timeouts_leave_time_for_a_failover()
    {
        var options = new WiberClientOptions();
        long verdictMs = Timing.StepMs + options.ConnectTimeout.ToMs();

        Assert.True(Timing.QuietMsMin + verdictMs < options.AttemptTimeout.ToMs());
        Assert.True(Timing.QuietMsMax + verdictMs + Timing.ForwardAfterMs <= Timing.FailoverMs);
        Assert.True(Timing.ReportQuietMs + (2 * Timing.ReportIntervalMs) < options.AttemptTimeout.ToMs());
        Assert.True(Timing.FailoverMs + Timing.OutageBackoffMsMax + Timing.ResponseMsMax < options.CallTimeout.ToMs());
    }

    private static Attempt Overloaded(int status, int seconds) =>
        SimulatedTransport.Failure(AttemptOutcome.NotDone, WiberErrorCodes.Overloaded, status) with { RetryAfter = TimeSpan.FromSeconds(seconds) };
}
