using Wiber.Client;
using Wiber.Client.Transport.Policy;
using Wiber.Fixtures;
using Wiber.Simulation.Clients.Transport;

namespace Wiber.UnitTests.Client.Policy;

/// <summary>Goal: a client leaves a silent node, waits for a slow one, and adds few checks and handshakes. Times are simulated.</summary>
public sealed class NodeLinkTests
{
    private readonly PolicyBench _bench = new(PolicyBench.NoTimeouts);

    [Fact]
    public void A_link_passes_through_the_states_of_the_diagram()
    {
        List<LinkState> states = [_bench.Link(0).State];
        _bench.Hosts[0].HandshakeMs = 100;
        foreach (HostCondition condition in new[] { HostCondition.Healthy, HostCondition.Suspended, HostCondition.Down })
        {
            _bench.Change(0, condition);
            _bench.Write();
            for (int i = 0; i < 300; i++, _bench.Advance(10))
            {
                states.Add(_bench.Link(0).State);
            }
        }

        Assert.Equal("Idle Connecting Ready Suspect Silent Down", string.Join(' ', states.Distinct()));
    }

    [Theory]
    [InlineData(true, 0, 2_250)]
    [InlineData(true, 750, 2_250)]
    [InlineData(true, 60_000, 3_500)]
    [InlineData(false, 0, 1_250)]
    public void A_request_leaves_a_silent_node_in_time(bool wasConnected, int waitMs, int leftAfterMs)
    {
        _ = wasConnected ? _bench.Read() : null;
        _bench.Change(0, HostCondition.Suspended);

        SimulatedCall call = _bench.Finish(_bench.Read(waitMs));

        Assert.Equal([0, 1], PolicyBench.HostsOf(call));
        Assert.InRange(call.Attempts[1].Pending.Start, leftAfterMs, leftAfterMs + 30);
    }

    [Fact]
    public void A_call_skips_a_node_that_has_missed_the_same_check_until_it_responds()
    {
        _bench.Change(0, HostCondition.Dropping);
        _bench.Change(1, HostCondition.Dropping);

        Assert.Equal([0, 2], PolicyBench.HostsOf(_bench.Finish(_bench.Write())));
        _bench.Change(1, HostCondition.Healthy);
        _bench.Advance(100);

        Assert.Equal(LinkState.Ready, _bench.Link(1).State);
    }

    [Fact]
    public void A_slow_request_stays_while_its_node_passes_the_checks()
    {
        Assert.Single(_bench.Finish(_bench.Write((_, _) => _bench.After(60_000))).Attempts);
        Assert.Equal(0, _bench.CountChecks(1));
    }

    [Fact]
    public void An_idle_reader_sends_no_checks()
    {
        _bench.Finish(_bench.Read(waitMs: 2_000));
        _bench.Finish(_bench.Read(waitMs: 2_000));
        _bench.Advance(1_000);

        Assert.Empty(_bench.Transport.HealthChecks);
        Assert.Equal(Timing.Forever, _bench.Transport.Policy.Time.NextTick);
    }

    [Fact]
    public void Requests_stay_while_no_node_responds_and_leave_when_another_one_does()
    {
        Array.ForEach([0, 1, 2], host => _bench.Change(host, HostCondition.Dropping));
        SimulatedCall call = _bench.Write();
        _bench.Advance(60_000);
        Assert.Single(call.Attempts);

        _bench.Change(2, HostCondition.Healthy);

        Assert.Equal([0, 2], PolicyBench.HostsOf(_bench.Finish(call)));
    }

    [Fact]
    public void Overdue_requests_share_the_checks_that_get_past_dead_connections()
    {
        _bench.Write();
        _bench.Change(0, HostCondition.Suspended);
        _bench.Change(2, HostCondition.Suspended);
        _bench.Hosts[1].DeadConnections = 2;

        SimulatedCall[] calls = [.. Enumerable.Range(0, 8).Select(_ => _bench.Write())];

        Assert.All(calls, call => Assert.Equal([0, 1], PolicyBench.HostsOf(_bench.Finish(call))));

        // The check of the third node waits for its handshake, and is therefore not repeated.
        Assert.Equal((1, 3, 1), (_bench.CountChecks(0), _bench.CountChecks(1), _bench.CountChecks(2)));
    }

    [Theory]
    [InlineData(false, 300, 2_200, true)]
    [InlineData(false, 60_000, 3_900, false)]
    [InlineData(true, 300, 2_000, false)]
    public void A_slow_handshake_counts_against_a_deadline_but_not_against_an_idle_timeout(
        bool isDeadline, int responseMs, int endMs, bool succeeds)
    {
        var timeout = TimeSpan.FromSeconds(2);
        var bench = new PolicyBench(isDeadline ? new() { CallTimeout = timeout } : new WiberClientOptions().WithIdleTimeout(timeout), 1);
        bench.Hosts[0].HandshakeMs = 1_900;

        SimulatedCall call = bench.Finish(bench.Write((_, _) => bench.After(responseMs)));

        Assert.Equal((succeeds, endMs), (call.End!.Error is null, (int)bench.Now));
    }

    [Theory]
    [InlineData(900, 1)]
    [InlineData(4_000, 3)]
    public void An_overloaded_client_opens_at_most_one_connection_per_node(int handshakeMs, int connections)
    {
        var bench = new PolicyBench();
        Array.ForEach(bench.Hosts, host => host.HandshakeMs = handshakeMs);

        Assert.Single(bench.Finish(bench.Write()).Attempts);
        bench.Advance(20_000);

        Assert.Equal(connections, bench.Hosts.Sum(host => host.ConnectionsOpened));
    }

    [Fact]
    public void A_link_has_one_handshake_until_it_is_ready()
    {
        _bench.Hosts[0].HandshakeMs = 100;
        SimulatedCall[] calls = [.. Enumerable.Range(0, 100).Select(_ => _bench.Read(waitMs: 2_000))];
        _bench.Advance(90);
        Assert.Equal(1, _bench.Hosts[0].HandshakesInFlight);

        _bench.Advance(20);

        Assert.Equal(16, _bench.Hosts[0].HandshakesInFlight);
        Assert.All(calls, call => Assert.Single(_bench.Finish(call).Attempts));
    }

    [Fact]
    public void A_handshake_that_hangs_delays_the_next_one_by_two_seconds()
    {
        var bench = new PolicyBench(hosts: 1);
        bench.Change(0, HostCondition.Suspended);
        Array.ForEach([0, 1, 2], _ => bench.Write());

        bench.Advance(2_000);

        Assert.Equal(2, bench.Hosts[0].HandshakesInFlight);
    }

    [Fact]
    public void A_rejected_check_ends_no_request()
    {
        _bench.Hosts[0].DeadConnections = 1;
        SimulatedCall call = _bench.Read(waitMs: 5_000);
        _bench.Advance(3_000);

        _bench.Link(0).NoteFailure();

        Assert.Single(_bench.Finish(call).Attempts);
    }

    [Fact]
    public void A_response_outweighs_the_timeout_of_an_earlier_request()
    {
        _bench.Advance(10);
        _bench.Write();

        _bench.Link(0).NoteSilence(since: 0);

        Assert.Equal(LinkState.Ready, _bench.Link(0).State);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void Only_a_TLS_handshake_postpones_the_first_check(bool usesTls, int checks)
    {
        ClientPolicy policy = _bench.Transport.Policy;
        policy.Begin(new Call(policy, _bench.Transport.CreateRequest(HttpMethod.Get)).CreateAttempt());
        new ConnectionSetup(policy.Links, _bench.Hosts[0].Address, request: null) { UsesTls = usesTls }.End(isOpen: true);

        _bench.Advance(990);

        Assert.Equal(checks, _bench.CountChecks(0));
    }

    [Theory]
    [InlineData(0, new int[0])]
    [InlineData(20, new[] { 20, 4_000, 3_000 })]
    [InlineData(1_500, new[] { 20, 1_600, 1_500, 1_700, 1_600 })]
    public void The_setup_time_is_the_shortest_of_the_last_four(int expectedMs, int[] setupsMs)
    {
        foreach (int ms in setupsMs)
        {
            var setup = new ConnectionSetup(_bench.Transport.Policy.Links, _bench.Hosts[0].Address, request: null);
            _bench.Advance(ms);
            setup.End(isOpen: true);
        }

        Assert.Equal(expectedMs, _bench.Link(0).SetupMs);
    }

    /// <summary>The cluster simulator's clients make one call at a time, and these make many.</summary>
    [Fact]
    public void Concurrent_calls_pass_the_simulator_checks_under_random_faults() => Assert.All(Enumerable.Range(0, SeededSearch.Scale(200)), seed =>
    {
        var random = new Random(seed);
        var bench = new PolicyBench(seed % 2 == 0 ? PolicyBench.NoTimeouts : new WiberClientOptions(), hosts: 3, seed);
        int handshakeMs = random.Next(3) * random.Next(600);
        Array.ForEach(bench.Hosts, host => host.HandshakeMs = handshakeMs);
        for (int round = 0; round < 20; round++, bench.Advance(random.Next(6_000)))
        {
            bench.Change(random.Next(3), (HostCondition)Math.Max(random.Next(-3, 4), 0));
            for (int calls = random.Next(4); calls > 0; calls--)
            {
                _ = random.Next(2) == 0 ? bench.Write() : bench.Read(random.Next(2) * 2_000, random.Next(2) * random.Next(15_000));
            }
        }

        Array.ForEach([0, 1, 2], host => bench.Change(host, HostCondition.Healthy));
        Assert.NotNull(bench.Finish(bench.Write()).End!.Result);
    });
}
