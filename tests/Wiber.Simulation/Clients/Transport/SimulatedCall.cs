using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;

namespace Wiber.Simulation.Clients.Transport;

/// <summary>Hands a request to a node. The returned function is polled until it has the response.</summary>
internal delegate Func<Attempt?> RequestHandler(SimulatedHost host, ApiRequest request);

/// <summary>A call of a <see cref="SimulatedTransport"/>.</summary>
internal sealed class SimulatedCall(Call rules, RequestHandler handler)
{
    public Call Rules => rules;

    public RequestHandler Handler => handler;

    /// <summary>The probe that the call sends, or null.</summary>
    public Probe? Probe { get; init; }

    /// <summary>How long the body of a successful response takes to arrive.</summary>
    public int DownloadMs { get; init; }

    public List<SimulatedAttempt> Attempts { get; } = [];

    /// <summary>When the backoff ends; null while an attempt is in flight.</summary>
    public long? NextAttempt { get; set; } = Timing.Never;

    /// <summary>The call's last step; null while it runs.</summary>
    public CallStep? End { get; set; }
}

internal sealed class SimulatedAttempt(SimulatedHost host, PendingRequest pending)
{
    public SimulatedHost Host => host;

    public PendingRequest Pending => pending;

    public bool IsSent { get; set; }

    /// <summary>Null until the request has arrived.</summary>
    public Func<Attempt?>? Poll { get; set; }

    /// <summary>Null until the response headers have arrived.</summary>
    public Attempt? Response { get; set; }

    /// <summary>The body arrives at one byte per millisecond.</summary>
    public long Received { get; set; }
}
