namespace Wiber.Client.Transport.Policy;

// Tells a silent node from a slow request. A node is silent only if it misses a health check while a witness, which is any other
// node, passes one. A slow name server or an overloaded client delays all nodes alike, and so ends no request.
internal sealed partial class NodeLink
{
    /// <summary>A reader or a producer leaves up to two idle connections to a node, and both may be dead.</summary>
    public const int ChecksMax = 3;

    private readonly List<Probe> _checks = [];
    private Probe? _report;
    private Suspicion? _suspicion;
    private long _lastSuspicion = Timing.Never;
    private long _lastPass = Timing.Never;

    public NodeProgress Progress { get; } = new();

    /// <summary>Orders a health check, unless <paramref name="limit"/> of them are in flight.</summary>
    public void Check(int limit = 1)
    {
        if (_checks.Count < limit)
        {
            _checks.Add(Order(Probe.HealthCheck));
        }
    }

    public void RequestReport()
    {
        if (_report is null || (_report.HasEnded && time.Now - _report.Start >= Timing.ReportIntervalMs))
        {
            _report = Order(Probe.ProgressReport);
        }
    }

    public void NoteProbe(Probe probe, ResponseOrigin? origin)
    {
        _lastPass = _checks.Remove(probe) && _lastResponse >= probe.Start ? time.Now : _lastPass;
        if (probe == _report)
        {
            Progress.NoteReport(origin?.Progress, time.Now);
        }
    }

    /// <summary>Advances the health check, and returns whether the requests are to leave this node.</summary>
    /// <param name="requests">The requests in flight that could move to another node.</param>
    /// <param name="links">Provides the witnesses.</param>
    /// <param name="marginMs">How much longer than a witness this node may take.</param>
    public bool Watch(IEnumerable<PendingRequest> requests, LinkTable links, long marginMs)
    {
        if (!requests.Any() || _suspicion is { AwaitsSetup: true, Host.State: not (LinkState.Connecting or LinkState.Silent) })
        {
            EndSuspicion();
        }

        _suspicion ??= requests.FirstOrDefault(IsOverdue) is { } overdue ? Suspect(overdue, marginMs) : null;
        if (_suspicion is not { } suspicion)
        {
            return false;
        }

        time.RequestTick(time.Now + Timing.StepMs);
        NodeLink[] witnesses = [.. links.ListNodes().Select(node => links[node]).Where(link => link != this).Distinct()];
        suspicion.PassedAt ??= witnesses.Where(link => link._lastPass >= suspicion.AskedAt).Min(link => (long?)link._lastPass);
        if (suspicion.PassedAt is not { } passedAt)
        {
            AskWitnesses(suspicion, witnesses, links);
            return false;
        }

        // If the witness was slow too, this client is overloaded, and the head start does not count.
        long headStartMs = Math.Max(suspicion.HeadStartMs - (passedAt - suspicion.AskedAt), 0);

        // The request occupies its connection, so the check may need a new one while the witness had an idle one.
        if (!time.IsDue(passedAt + marginMs - headStartMs + suspicion.Host.SetupMs))
        {
            return false;
        }

        // The requests must not move to a node that has missed the same check.
        foreach (NodeLink witness in witnesses.Where(link => link._checks.Count > 0 && link._lastPass < suspicion.AskedAt))
        {
            witness.NoteSilence(suspicion.AskedAt);
        }

        NoteSilence(suspicion.Start);
        EndSuspicion();
        return true;
    }

    private long QuietSince(PendingRequest request) => Math.Max(request.Start, Math.Max(_lastResponse, _lastSuspicion));

    private bool WasResponsive(PendingRequest request) =>
        _state != LinkState.Silent && QuietSince(request) - Math.Max(_lastResponse, _lastTlsHandshake) < Timing.RecentMs;

    private bool IsOverdue(PendingRequest request) => time.IsDue(QuietSince(request)
        + (WasResponsive(request) ? Math.Clamp(request.WaitMs + Timing.StepMs, Timing.QuietMsMin, Timing.QuietMsMax) : Timing.StepMs));

    /// <summary>
    /// When many clients connect at once, checks would multiply the handshakes that delay them. So a connection that is being
    /// opened serves as the node's check, and gets most of the margin as a head start on the witnesses.
    /// </summary>
    private Suspicion Suspect(PendingRequest request, long marginMs)
    {
        bool wasResponsive = WasResponsive(request);
        if (!wasResponsive && request.Host.State == LinkState.Connecting)
        {
            long headStartMs = Math.Max(marginMs - Timing.StepMs, 0);
            return new Suspicion(time.Now, request.Host, AwaitsSetup: true, headStartMs) { NextRound = time.Now + headStartMs };
        }

        Check();
        return new Suspicion(time.Now, request.Host, AwaitsSetup: false, HeadStartMs: 0)
        {
            NextRound = time.Now + (wasResponsive ? Timing.StepMs : 0),
        };
    }

    /// <summary>
    /// A check hangs if it takes an idle connection to an address that its node has left, and repeating it opens a new one.
    /// A check that waits for a connection is not repeated.
    /// </summary>
    private void AskWitnesses(Suspicion suspicion, NodeLink[] witnesses, LinkTable links)
    {
        if (time.Now - suspicion.AskedAt >= Timing.RecentMs)
        {
            EndSuspicion();
        }
        else if (suspicion.Rounds < ChecksMax && time.IsDue(suspicion.NextRound))
        {
            suspicion.AskedAt = Math.Min(suspicion.AskedAt, time.Now);
            suspicion.NextRound = time.Now + Timing.StepMs;
            suspicion.Rounds++;
            foreach (NodeLink witness in witnesses.Where(link =>
                suspicion.Rounds == 1 || (link._checks.Count > 0 && links.FindHost(links.Resolve(link.Address).Address)._setups == 0)))
            {
                witness.Check(suspicion.Rounds);
            }
        }
    }

    private void EndSuspicion() => (_lastSuspicion, _suspicion) = (_suspicion is null ? _lastSuspicion : time.Now, null);

    private Probe Order(ApiRequest request)
    {
        var probe = new Probe(this, request, time.Now);
        probes.Enqueue(probe);
        return probe;
    }

    private sealed record Suspicion(long Start, NodeLink Host, bool AwaitsSetup, long HeadStartMs)
    {
        public required long NextRound { get; set; }

        public int Rounds { get; set; }

        public long AskedAt { get; set; } = Timing.Forever;

        public long? PassedAt { get; set; }
    }
}
