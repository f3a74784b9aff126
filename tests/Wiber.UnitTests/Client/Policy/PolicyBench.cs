using Wiber.Client;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Simulation.Clients.Transport;

namespace Wiber.UnitTests.Client.Policy;

/// <summary>The simulator's client with scripted nodes. Its checks run in every test.</summary>
internal sealed class PolicyBench(WiberClientOptions? options = null, int hosts = 3, int seed = 1)
{
    /// <summary>With these options, only a health check ends a wait.</summary>
    public static readonly WiberClientOptions NoTimeouts =
        new() { CallTimeout = TimeSpan.FromMinutes(10), AttemptTimeout = TimeSpan.FromMinutes(10) };

    public SimulatedTransport Transport { get; } = new(hosts, options ?? new WiberClientOptions(), new Random(seed));

    public SimulatedHost[] Hosts => Transport.Hosts;

    public long Now => Transport.Now;

    public static IEnumerable<int> HostsOf(SimulatedCall call) => call.Attempts.Select(attempt => attempt.Host.Number);

    public NodeLink Link(int host) => Transport.Policy.Links[Hosts[host].Address];

    public int CountChecks(int host) => Transport.HealthChecks.Count(check => check.Node == Hosts[host].Address);

    public void Change(int host, HostCondition condition) => Hosts[host].Change(condition, Now);

    public Attempt RedirectTo(int host) => new(AttemptOutcome.Redirected) { Leader = Hosts[host].Address };

    /// <summary>By default, every node acknowledges the write at once.</summary>
    public SimulatedCall Write(RequestHandler? handler = null) =>
        Transport.Begin(Transport.CreateRequest(HttpMethod.Post), handler ?? ((_, _) => After(0)));

    public SimulatedCall Read(int waitMs = 0, int downloadMs = 0) =>
        Transport.Begin(Transport.CreateRequest(HttpMethod.Get, waitMs), (_, _) => After(waitMs), downloadMs);

    public Func<Attempt?> After(long delayMs, Attempt? response = null)
    {
        long due = Now + delayMs;
        return () => Now >= due ? response ?? SimulatedTransport.Success : null;
    }

    public void Advance(int ms)
    {
        for (long end = Now + ms; Now < end;)
        {
            Transport.Step(Now + 10);
        }
    }

    public SimulatedCall Finish(SimulatedCall call)
    {
        for (long limit = Now + 1_000_000; call.End is null; Advance(10))
        {
            Assert.True(Now < limit, "the call does not end");
        }

        return call;
    }
}
