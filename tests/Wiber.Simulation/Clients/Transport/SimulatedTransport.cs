using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;

namespace Wiber.Simulation.Clients.Transport;

/// <summary>Drives the real <see cref="ClientPolicy"/> in simulated time. It replaces the client's sockets, tasks and timer.</summary>
internal sealed class SimulatedTransport
{
    private readonly List<SimulatedCall> _calls = [];
    private readonly TransportChecks _checks;

    public SimulatedTransport(int hosts, WiberClientOptions options, Random random)
    {
        Hosts = [.. Enumerable.Range(0, hosts).Select(number => new SimulatedHost(number))];
        Policy = new ClientPolicy(new LinkTable(Hosts.Select(host => host.Address)) { IsFromFile = true }, options, random);
        Options = options;
        _checks = new TransportChecks(this);
    }

    public SimulatedHost[] Hosts { get; }

    public ClientPolicy Policy { get; }

    public WiberClientOptions Options { get; }

    /// <summary>The time that each later request gets beyond the timeouts of <see cref="Options"/>.</summary>
    public TimeSpan ExtraTimeout { get; set; }

    public long Now => Policy.Time.Now;

    /// <summary>Every health check so far.</summary>
    public List<Probe> HealthChecks { get; } = [];

    public static Attempt Success { get; } = new(AttemptOutcome.Answered);

    public static Attempt Failure(AttemptOutcome outcome, string code, int? status) =>
        new(outcome) { Error = new WiberApiException(code, status, code) };

    public ApiRequest CreateRequest(HttpMethod method, int waitMs = 0)
    {
        var wait = TimeSpan.FromMilliseconds(waitMs);
        return new ApiRequest
        {
            Method = method,
            PathAndQuery = "/",
            Timeout = Options.CallTimeout + ExtraTimeout + wait,
            AttemptTimeout = Options.AttemptTimeout + ExtraTimeout + wait,
            Wait = wait,
        };
    }

    public SimulatedCall Begin(ApiRequest request, RequestHandler handler, int downloadMs = 0)
    {
        var call = new SimulatedCall(new Call(Policy, request), handler) { DownloadMs = downloadMs };
        _calls.Add(call);
        Advance(call, elapsedMs: 0);
        return call;
    }

    public void Step(long now)
    {
        long elapsedMs = now - Now;
        Policy.Time.Now = now;
        foreach (SimulatedHost host in Hosts)
        {
            host.Step(now);
        }

        _calls.RemoveAll(static call => call.End is not null);
        foreach (SimulatedCall call in _calls)
        {
            Advance(call, elapsedMs);
        }

        if (now >= Policy.Time.NextTick)
        {
            Tick();
        }

        while (Policy.Links.Probes.TryDequeue(out Probe? probe))
        {
            HealthChecks.AddRange(probe.Request == Probe.HealthCheck ? [probe] : []);
            _calls.Add(new SimulatedCall(new Call(Policy, probe.Request, probe.Node), HandleProbe) { Probe = probe });
        }
    }

    private static Func<Attempt?> HandleProbe(SimulatedHost host, ApiRequest request) =>
        request == Probe.HealthCheck && host.DeadConnections-- > 0
            ? () => null
            : () => Success with { Origin = new ResponseOrigin { Progress = host.Progress } };

    private IEnumerable<SimulatedAttempt> ListInFlight() => _calls.Where(call => call.NextAttempt is null).Select(call => call.Attempts[^1]);

    private void Tick()
    {
        foreach (SimulatedAttempt attempt in ListInFlight().Where(attempt => Now >= attempt.Pending.NextSample))
        {
            Policy.NoteSample(attempt.Pending, attempt.IsSent ? new ByteCounts(attempt, attempt.Received, 0, 0) : null);
        }

        foreach (PendingRequest abandoned in Policy.Tick())
        {
            SimulatedCall call = _calls.First(each => each.Attempts is [.., var last] && last.Pending == abandoned);
            _checks.ProgressIsNotAbandoned(call);
            EndAttempt(call, null);
        }
    }

    private void Advance(SimulatedCall call, long elapsedMs)
    {
        if (Now >= call.NextAttempt)
        {
            PendingRequest pending = call.Rules.CreateAttempt();
            Policy.Begin(pending);
            call.Attempts.Add(new SimulatedAttempt(Hosts.First(host => host.Address == pending.Route.Address), pending));
            call.NextAttempt = null;
        }

        if (call.NextAttempt is null)
        {
            _checks.SilentNodeIsLeft(call.Attempts[^1]);
            Exchange(call, call.Attempts[^1], elapsedMs);
        }
    }

    private void Exchange(SimulatedCall call, SimulatedAttempt attempt, long elapsedMs)
    {
        SimulatedHost host = attempt.Host;
        if (host.Condition == HostCondition.Down)
        {
            host.IsConfirmed = false;
            Policy.NoteFailure(attempt.Pending, isTimeout: false);
            EndAttempt(call, null);
            return;
        }

        attempt.IsSent = attempt.IsSent
            || host.TryTakeConnection(Policy.Links, attempt.Pending, ListInFlight().Count(each => each.Host == host && !each.IsSent));
        if (!attempt.IsSent || host.Condition == HostCondition.Dropping)
        {
            return;
        }

        // A suspended node handles the request when it resumes, even if the client has left by then.
        attempt.Poll ??= call.Handler(host, call.Rules.Request);
        if (host.Condition == HostCondition.Suspended)
        {
            return;
        }

        attempt.Received += attempt.Response is null ? 0 : elapsedMs;
        if (attempt.Response is null && (attempt.Response = attempt.Poll()) is { } head)
        {
            Policy.NoteResponse(attempt.Pending, (HttpStatusCode?)head.Error?.Status ?? HttpStatusCode.OK, head.Origin ?? new());
        }

        if (attempt.Response is { } response && (response.Outcome != AttemptOutcome.Answered || attempt.Received >= call.DownloadMs))
        {
            host.ReturnConnection();
            EndAttempt(call, response);
        }
    }

    private void EndAttempt(SimulatedCall call, Attempt? response)
    {
        SimulatedAttempt attempt = call.Attempts[^1];
        AttemptOutcome outcome = attempt.IsSent && call.Rules.Request.IsWrite ? AttemptOutcome.Unknown : AttemptOutcome.NotDone;
        Policy.End(attempt.Pending);
        call.Rules.NoteAttempt(response ?? Failure(outcome, WiberErrorCodes.Unreachable, status: null));

        // Only routes through other nodes make a decision wait, and these hosts advertise no members.
        CallStep step = call.Rules.Decide()!;
        call.NextAttempt = Now + step.DelayMs;
        if (step is not { Result: null, Error: null })
        {
            call.End = step;
            call.Probe?.End(response?.Origin);
        }
    }
}
