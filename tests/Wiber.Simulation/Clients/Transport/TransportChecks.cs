using Wiber.Client.Transport.Policy;
using Wiber.Simulation.Checks;

namespace Wiber.Simulation.Clients.Transport;

/// <summary>
/// Compares the client's decisions with the true condition of its hosts. The limits are those of the manual, not the policy's
/// constants. <see cref="ClientOracle.NotStored"/> checks the errors.
/// </summary>
internal sealed class TransportChecks(SimulatedTransport transport)
{
    private const int StepMs = 250;

    public static void HandshakesAreBounded(SimulatedHost host, IEnumerable<long?> agesMs) => Check.That(
        host.HandshakesInFlight <= 16 && (host.IsConfirmed || agesMs.Count(age => age < 2_000) <= 1),
        $"a client has {host.HandshakesInFlight} handshakes in flight with {host.Address}");

    /// <summary>A request leaves a healthy node only at its timeout, and not even then while its response keeps arriving.</summary>
    public void ProgressIsNotAbandoned(SimulatedCall call)
    {
        SimulatedAttempt attempt = call.Attempts[^1];
        PendingRequest pending = attempt.Pending;
        bool isCallOver = transport.Now - call.Attempts[0].Pending.Start >= pending.Request.Timeout.ToMs();
        bool hasTimedOut = isCallOver || transport.Now - pending.Start >= pending.Request.AttemptTimeout.TotalMilliseconds;

        // Progress shows after two samples. It does not extend a deadline, or a call whose transfers keep breaking.
        bool isMoving = attempt.Received > 3 * StepMs && !(isCallOver && (transport.Policy.HasDeadline || call.Attempts.Count > 3));

        // A node that needs longer than ConnectTimeout for a connection may be left for one that already has a connection.
        bool connectsSlowly = !attempt.IsSent && attempt.Host.HandshakeMs > transport.Options.ConnectTimeout.ToMs();
        Check.That(
            !IsHealthyFor(attempt.Host, (3 * StepMs) + (2 * attempt.Host.HandshakeMs)) || (!isMoving && (hasTimedOut || connectsSlowly)),
            $"a client abandoned {attempt.Host.Address} after {transport.Now - pending.Start} ms, although it made progress");
    }

    public void SilentNodeIsLeft(SimulatedAttempt attempt)
    {
        SimulatedHost host = attempt.Host;
        if (host.Condition is HostCondition.Suspended or HostCondition.Dropping && attempt.Pending.Kind == PendingKind.Failover)
        {
            long silentMs = transport.Now - Math.Max(attempt.Pending.Start, host.ConditionSince);
            long limitMs = (attempt.Pending.WaitMs > 0 ? 2_250 : 1_000) + transport.Options.ConnectTimeout.ToMs() + (4 * StepMs)
                + host.SetupMsMax;

            // A witness that has failed a check is asked again after 5 s.
            Check.That(
                !transport.Hosts.Any(other => silentMs > limitMs + (2 * other.HandshakeMs) && IsHealthyFor(other, silentMs + 5_000)),
                $"a client still waits for {host.Address} after {silentMs} ms of silence, although another node is healthy");
        }
    }

    private bool IsHealthyFor(SimulatedHost host, long ms) =>
        host.Condition == HostCondition.Healthy && transport.Now - host.ConditionSince >= ms;
}
