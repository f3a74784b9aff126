using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Connections;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Adds <see cref="WiberHeaders.Progress"/> to the health checks that ask for it. A follower reports for its leader, which holds the
/// writes that it forwards.
/// </summary>
internal sealed class LeaderProgressReporter(
    NodeId self, ReplicaLoop loop, Applier applier, Leadership leadership, Lazy<LeaderExchange> exchange)
{
    /// <summary>A smaller body arrives within a client's timeout on any usable link.</summary>
    private const int UploadBytesMin = 16 * 1024;

    /// <summary>Health checks need no token, so they must not cause more traffic between the nodes than one check in this time.</summary>
    private const int LeaderReportMsMin = 200;

    /// <summary>How long a slow check of the leader stands in for the next one.</summary>
    private const int LeaderReportMsMax = 2_000;

    private static readonly TimeSpan LeaderWait = TimeSpan.FromMilliseconds(500);

    private readonly WriteBacklog _backlog = new();
    private volatile LeaderReport? _leaderReport;

    public Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        HttpRequest request = context.Request;
        if (LeaderExchange.IsRead(request))
        {
            return request.Path == "/healthz" && request.Headers.ContainsKey(WiberHeaders.Progress) ? ReportAsync(context, next) : next(context);
        }

        return request.ContentLength >= UploadBytesMin && context.Features.Get<IConnectionSocketFeature>() is ClientSocket socket
            ? TrackAsync(context, next, socket)
            : next(context);
    }

    private async Task TrackAsync(HttpContext context, RequestDelegate next, ClientSocket socket)
    {
        var upload = new Upload(Environment.TickCount64, () => socket.LastInput);
        _backlog.Add(upload);
        try
        {
            await next(context);
        }
        finally
        {
            _backlog.Remove(upload);
        }
    }

    private async Task ReportAsync(HttpContext context, RequestDelegate next)
    {
        ReplicaStatus status = loop.Status;
        if (status.Leader == self)
        {
            var log = new LogSample(Environment.TickCount64, status.LastIndex.Value, applier.AppliedIndex.Value, status.ProgressCount);
            context.Response.Headers[WiberHeaders.Progress] =
                _backlog.FindAges(log) is var (write, entry) ? FormattableString.Invariant($"{write} {entry}") : null;
        }
        else if (status.Leader is { } leader && leadership.ClientUri(leader) is { } address
            && !context.Request.Headers.ContainsKey(RouteHeaders.ForwardedBy))
        {
            if (_leaderReport is not { } recent || Environment.TickCount64 - recent.Time >= LeaderReportMsMin)
            {
                await AskLeaderAsync(address).WaitAsync(LeaderWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            context.Response.Headers[WiberHeaders.Progress] =
                _leaderReport is { } last && Environment.TickCount64 - last.Time <= LeaderReportMsMax ? last.Progress : null;
        }

        await next(context);
    }

    private async Task AskLeaderAsync(Uri address)
    {
        NodeCheckResult check = await exchange.Value.Checks.RunAsync(address);
        _leaderReport = new LeaderReport(Environment.TickCount64, check.Progress);
    }

    private sealed record LeaderReport(long Time, string? Progress);
}
