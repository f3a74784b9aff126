using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// Tells a silent node from a slow request. When a node has sent nothing for a while, it gets a <c>GET /healthz</c> on another
/// connection. The node counts as silent only if it misses that check while another node passes the same one, so a slow name server
/// or an overloaded client, which delays all nodes alike, ends no request.
/// </summary>
/// <param name="directory">The nodes.</param>
/// <param name="exchange">The connections to them.</param>
/// <param name="margin">How much longer than another node a node may take.</param>
internal sealed class LivenessProbe(NodeDirectory directory, NodeExchange exchange, TimeSpan margin)
{
    /// <summary>A reader or a producer leaves up to two idle connections to a node: one for its requests and one for checks.</summary>
    private const int ExtraChecksMax = 2;

    /// <summary>A follower asks its leader for a progress report, so liveness checks must not share that request.</summary>
    private const int ProgressRound = -1;

    private static readonly ApiRequest Check = new()
    {
        Method = HttpMethod.Get,
        PathAndQuery = "/healthz",
        Timeout = Timing.CheckTimeout,
        AttemptTimeout = Timing.CheckTimeout,
    };

    private static readonly ApiRequest ProgressCheck = Check with { Headers = new Dictionary<string, string> { [WiberHeaders.Progress] = "true" } };

    private readonly Dictionary<(Uri Node, int Round), Task<bool>> _checks = [];

    public TimeProvider Time => exchange.Time;

    /// <summary>
    /// Returns the wait of a consumer's next long poll. Silence shows only when a poll is overdue, so the poll after a delivery is
    /// short. That costs one request when the messages stop, while an earlier check would cost a second connection.
    /// </summary>
    public static TimeSpan LimitWait(TimeSpan wait, bool followsDelivery) =>
        followsDelivery && wait > Timing.QuietMin - Timing.CheckStep ? Timing.QuietMin - Timing.CheckStep : wait;

    /// <summary>Whether a request could move to another node, without which a check is of no use.</summary>
    public bool HasAlternative(Uri node) => directory.Nodes is not [var only] || only != node;

    /// <summary>How long a request may be in flight before its node is checked.</summary>
    /// <param name="node">The node.</param>
    /// <param name="wait">How long the request allows the node to delay its response.</param>
    public TimeSpan QuietTime(Uri node, TimeSpan wait) => IsResponsive(node)
        ? TimeSpan.FromTicks(Math.Clamp((wait + Timing.CheckStep).Ticks, Timing.QuietMin.Ticks, Timing.QuietMax.Ticks))
        : Timing.CheckStep;

    /// <summary>Completes when the node is silent and another one is not.</summary>
    /// <param name="node">The node.</param>
    /// <param name="wait">How long the node may delay its response.</param>
    /// <param name="since">When the caller began to wait, in <see cref="Clocks.NowMs"/> milliseconds.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    public async Task WaitUntilSilentAsync(Uri node, TimeSpan wait, long since, CancellationToken cancellationToken)
    {
        NodeContact contact = exchange.Health[node];

        // The kernel of a suspended node also accepts connections, so their setup replaces only the first check.
        bool isFirst = true;
        while (true)
        {
            since = Math.Max(since, contact.LastResponse);
            long now = Time.NowMs();
            TimeSpan left = QuietTime(node, wait) - TimeSpan.FromMilliseconds(now - since);
            if (left > TimeSpan.Zero)
            {
                await Task.Delay(left, Time, cancellationToken).ConfigureAwait(false);
            }
            else if (await MissesCheckAsync(node, isFirst ? contact.FindSetup(since) : null, cancellationToken).ConfigureAwait(false)
                && contact.LastResponse < now)
            {
                contact.NoteSilence(now);
                return;
            }
            else
            {
                (since, isFirst) = (Time.NowMs(), false);
            }
        }
    }

    /// <summary>Checks a node, or joins the check in flight, which updates <see cref="NodeHealth"/>. Never throws.</summary>
    /// <returns>Whether the node responded.</returns>
    public Task<bool> CheckAsync(Uri node) => CheckAsync(node, round: 0);

    /// <summary>Requests a report for <see cref="NodeProgress"/>, unless a request is in flight. Never throws.</summary>
    public Task RequestProgressAsync(Uri node) => CheckAsync(node, ProgressRound);

    /// <summary>All overdue attempts share the check of a round, which limits the checks in flight per node.</summary>
    private Task<bool> CheckAsync(Uri node, int round)
    {
        lock (_checks)
        {
            return _checks.TryGetValue((node, round), out Task<bool>? check) && !check.IsCompleted
                ? check
                : _checks[(node, round)] = Task.Run(() => SendCheckAsync(node, round == ProgressRound ? ProgressCheck : Check));
        }
    }

    /// <summary>The request occupies its connection, so a check may need a new one while the other nodes have idle ones.</summary>
    private TimeSpan Limit(Uri node, TimeSpan headStart) =>
        margin == Timeout.InfiniteTimeSpan ? margin : margin - headStart + exchange.Health[node].SetupTime;

    private bool IsResponsive(Uri node) => exchange.Health[node] is { IsSilent: false } contact
        && Time.NowMs() - Math.Max(contact.LastResponse, contact.LastHandshake) < Timing.RecentResponseMs;

    /// <summary>
    /// After a failover, many clients connect at once, and checks would multiply the TLS handshakes that delay them. So a connection
    /// that is being opened serves as the node's check, and gets most of the margin before the other nodes are checked.
    /// </summary>
    private async Task<bool> MissesCheckAsync(Uri node, Task<bool>? setup, CancellationToken cancellationToken)
    {
        bool isResponsive = IsResponsive(node);
        setup = isResponsive ? null : setup;
        Task<bool> own = setup ?? CheckAsync(node);
        TimeSpan headStart = setup is not null && margin > Timing.CheckStep ? margin - Timing.CheckStep : TimeSpan.Zero;
        if (await PassesAsync(own, isResponsive ? Timing.CheckStep : headStart, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        long start = Time.NowMs();
        Dictionary<Uri, Task<bool>> others = directory.Nodes.Where(other => other != node).Distinct().ToDictionary(other => other, CheckAsync);
        if (!await AnyNodePassesAsync(own, others, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        // If the other checks were slow too, this client is overloaded, and the head start says little about the node.
        headStart = TimeSpan.FromMilliseconds(Math.Max(headStart.TotalMilliseconds - (Time.NowMs() - start), 0));
        if (await PassesAsync(own, Limit(node, headStart), cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        // A node at its connection limit rejects the check, but it is not silent.
        if (own.IsCompleted && !exchange.Health[node].IsSilent)
        {
            return false;
        }

        // The call is not to move to a node that has missed the same check.
        foreach (Uri other in others.Keys.Where(other => !others[other].IsCompleted))
        {
            exchange.Health[other].NoteSilence(start);
        }

        return true;
    }

    /// <summary>
    /// A check can take an idle connection to an address that its node has left, and then hangs. Repeating it opens a new one.
    /// A check that waits for a handshake is not repeated: more handshakes would keep an overloaded node from completing any.
    /// </summary>
    private async Task<bool> AnyNodePassesAsync(Task<bool> own, Dictionary<Uri, Task<bool>> others, CancellationToken cancellationToken)
    {
        List<Task<bool>> checks = [own, .. others.Values];
        for (int round = 1; round <= ExtraChecksMax; round++)
        {
            if (await PassesAsync(AnyPassesAsync([.. checks], cancellationToken), Timing.CheckStep, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }

            checks.AddRange(others
                .Where(other => !other.Value.IsCompleted && !exchange.Health[other.Key].IsConnecting)
                .Select(other => CheckAsync(other.Key, round)));
        }

        return await AnyPassesAsync(checks, cancellationToken).ConfigureAwait(false);
    }

    private static async Task<bool> AnyPassesAsync(List<Task<bool>> checks, CancellationToken cancellationToken)
    {
        while (checks.Count > 0)
        {
            Task<bool> first = await Task.WhenAny(checks).WaitAsync(cancellationToken).ConfigureAwait(false);
            if (await first.ConfigureAwait(false))
            {
                return true;
            }

            checks.Remove(first);
        }

        return false;
    }

    private async Task<bool> PassesAsync(Task<bool> check, TimeSpan limit, CancellationToken cancellationToken)
    {
        await ((Task)check.WaitAsync(limit, Time, cancellationToken)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return check.IsCompleted && await check.ConfigureAwait(false);
    }

    private async Task<bool> SendCheckAsync(Uri node, ApiRequest check)
    {
        long start = Time.NowMs();
        try
        {
            if (await exchange.TryAsync(check, node, CancellationToken.None).ConfigureAwait(false) is { Headers: { } headers })
            {
                exchange.Health[node].Progress.NoteReport(headers);
            }
        }
        catch (Exception error) when (error is ObjectDisposedException or WiberApiException)
        {
            // The client was disposed, or the response was too large; the status code is all that matters.
        }

        return exchange.Health[node].LastResponse >= start;
    }
}

/// <summary>Cancels one attempt when its node goes silent. Until the attempt is overdue, it costs only a timer.</summary>
internal sealed class AttemptWatch : IDisposable
{
    private readonly long _start;
    private readonly CancellationTokenSource _source;
    private readonly ITimer _timer;

    public AttemptWatch(LivenessProbe probe, Uri node, TimeSpan wait, CancellationToken cancellationToken)
    {
        _start = probe.Time.NowMs();
        _source = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Token = _source.Token;
        _timer = probe.Time.CreateTimer(
            state => _ = WatchAsync(probe, node, wait), null, probe.QuietTime(node, wait), Timeout.InfiniteTimeSpan);
    }

    public CancellationToken Token { get; }

    public void Dispose()
    {
        _timer.Dispose();
        _source.Cancel();
        _source.Dispose();
    }

    private async Task WatchAsync(LivenessProbe probe, Uri node, TimeSpan wait)
    {
        try
        {
            await probe.WaitUntilSilentAsync(node, wait, _start, Token).ConfigureAwait(false);
            await _source.CancelAsync().ConfigureAwait(false);
        }
        catch (Exception error) when (error is OperationCanceledException or ObjectDisposedException)
        {
            // The attempt ended first.
        }
    }
}
