using System.Net;
using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// Sends a request until a node answers it: follows the leader, goes to the next node when one fails, until the call's deadline.
/// </summary>
/// <param name="directory">The nodes.</param>
/// <param name="exchange">The connections to them.</param>
/// <param name="report">Told of redirects, failed attempts and answers; null for nobody.</param>
/// <param name="probe">Ends attempts at silent nodes early; null to wait for their timeouts.</param>
/// <param name="hasDeadline">Whether a call's timeout also runs while the call makes progress.</param>
internal sealed class FailoverSender(
    NodeDirectory directory, NodeExchange exchange, AttemptReport? report = null, LivenessProbe? probe = null, bool hasDeadline = true)
{
    private readonly NodeSelector _nodes = new(directory, exchange, probe);

    /// <summary>Sends a request and answers the body of the answer.</summary>
    /// <exception cref="WiberApiException">It was refused, or not answered in time.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up; a write may have been done.</exception>
    public async Task<byte[]> SendAsync(ApiRequest request, CancellationToken cancellationToken) =>
        (await ExchangeAsync(request, cancellationToken).ConfigureAwait(false)).Answer;

    /// <summary>Sends a request and answers the attempt that was answered, for its headers too.</summary>
    /// <exception cref="WiberApiException">It was refused, or not answered in time.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up; a write may have been done.</exception>
    public async Task<Attempt> ExchangeAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        long start = exchange.Time.GetTimestamp();
        using var deadline = new CallTimer(request.Timeout, hasDeadline, probe, exchange.Time, cancellationToken);
        request = request with { Call = deadline };
        var pace = new RetryPace(directory);

        // Where the search over the list stands, and the node to send to, which is another one after a redirect: a node that
        // keeps naming a dead leader must not keep the search from the rest of the list.
        Uri position = request.First?.Node ?? _nodes.First();
        Uri node = position;
        Uri? leader = null;
        WiberApiException? last = null;
        WiberApiException? other = null;
        bool mayBeDone = false;
        HashSet<Uri> shut = [];
        ApiRequest asked = request;
        try
        {
            while (true)
            {
                Attempt attempt = asked.First?.Attempt ?? await TryAsync(asked, node, deadline.Token).ConfigureAwait(false);
                deadline.NoteAttempt(asked, attempt, node, exchange.Health);
                bool isToForward = false;
                if (attempt.Outcome is AttemptOutcome.Answered or AttemptOutcome.Refused)
                {
                    report?.NoteAnswer(node);
                    directory.Outage.NoteSuccess();
                }

                if (attempt.Outcome == AttemptOutcome.Answered)
                {
                    // The response of a stalled node is valid, but the next call is to see what the majority has.
                    bool isStalled = attempt.Headers?.NonValidated.Contains(WiberHeaders.Stalled) == true;
                    Uri responder = _nodes.FindResponder(node, attempt);
                    if (responder != node && !asked.IsToForward && RouteHeaders.Read(attempt.Headers, RouteHeaders.ForwardedBy) is not null)
                    {
                        report?.NoteRedirect(responder);
                    }

                    directory.Prefer(isStalled ? _nodes.After(node, justFailed: node) : responder);
                    return mayBeDone ? attempt with { FollowsUnconfirmed = true } : attempt;
                }

                // Whose caller gave up, that node was given no time: nothing is to be told of it.
                cancellationToken.ThrowIfCancellationRequested();
                switch (attempt.Outcome)
                {
                    case AttemptOutcome.Refused when attempt.Error!.Status == (int)HttpStatusCode.UnsupportedMediaType
                        && request.Fallback?.Invoke() is { } body:
                        request = request with { Body = body.Bytes, ContentType = body.ContentType, Fallback = null };
                        asked = request with { IsToForward = asked.IsToForward };
                        continue;
                    case AttemptOutcome.Refused when mayBeDone && attempt.Error!.Code == request.DoneCode:
                        return attempt;
                    case AttemptOutcome.Refused:
                        throw Refused(request, attempt.Error!, mayBeDone);
                    case AttemptOutcome.Redirected:
                        leader = attempt.Leader!;
                        isToForward = !asked.IsToForward && _nodes.IsUnreachable(leader);
                        node = isToForward ? node : leader;
                        break;
                    case AttemptOutcome.NotDone when attempt.Error!.Code == WiberErrorCodes.NotLeader && !asked.IsToForward:
                        // The redirect is unusable: it would leave TLS.
                        asked = request with { First = null, IsToForward = true };
                        continue;
                    case AttemptOutcome.Unknown when request is { IsWrite: true, IsRepeatable: false }:
                        throw GaveUp(start, attempt.Error, mayBeDone: true);
                    case AttemptOutcome.NotDone when IsLastShut(shut, node, attempt):
                        throw Refused(request, attempt.Error!, mayBeDone);
                    default:
                        mayBeDone |= attempt.Outcome == AttemptOutcome.Unknown;
                        if (last is not null && attempt.Error!.Status is null && deadline.Token.IsCancellationRequested)
                        {
                            // It was given too little time to answer; what was answered before says more.
                            throw GaveUp(start, WithOther(last, other), request.IsResend || (request.IsWrite && mayBeDone));
                        }

                        (last, other) = attempt.Error!.Code == WiberErrorCodes.OtherCluster
                            ? (last, attempt.Error)
                            : (Explain(request, attempt.Error, last, node == leader), other);
                        position = _nodes.After(position, justFailed: node);
                        node = position;
                        break;
                }

                // The first node was not asked to wait for a leader. The next one is, and tells of it sooner than a pause ends.
                bool isWaitNext = request.IsWrite && asked.LeaderWait == TimeSpan.Zero
                    && attempt.Error?.Code == WiberErrorCodes.NoLeader;
                TimeSpan left = deadline.Left;
                TimeSpan usable = left - (mayBeDone ? TimeSpan.Zero : TimeForAnswer(request, attempt));
                TimeSpan pause = isWaitNext ? TimeSpan.Zero : pace.After(attempt, usable);
                if (pause >= usable)
                {
                    throw GaveUp(start, WithOther(last, other), request.IsResend || (request.IsWrite && mayBeDone));
                }

                asked = request with
                {
                    First = null,
                    IsToForward = isToForward,
                    LeaderWait = request.IsWrite ? LeaderWait(request, left - pause) : TimeSpan.Zero,
                };
                if (attempt.Outcome == AttemptOutcome.Redirected)
                {
                    report?.NoteRedirect(leader!, isToForward ? node : null);
                }
                else
                {
                    report?.NoteFailure(attempt.Error!.Detail, node, pause);
                }

                await Task.Delay(pause, exchange.Time, deadline.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw GaveUp(start, WithOther(last, other), request.IsResend || (request.IsWrite && mayBeDone));
        }
    }

    /// <summary>Sends a request once, as soon as one of its kind may go out.</summary>
    private async Task<Attempt> TryAsync(ApiRequest request, Uri node, CancellationToken cancellationToken)
    {
        if (request.Limit is not { } limit)
        {
            return await TryWatchedAsync(request, node, cancellationToken).ConfigureAwait(false);
        }

        try
        {
            await request.Call!.WaitInQueueAsync(limit.WaitAsync(cancellationToken), exchange.Health).ConfigureAwait(false);
        }
        catch (OperationCanceledException error)
        {
            return new Attempt(AttemptOutcome.NotDone)
            {
                Error = new WiberApiException(
                    WiberErrorCodes.Overloaded,
                    null,
                    "the request was not sent because this client has too many requests in flight; retry with less concurrency",
                    error),
            };
        }

        try
        {
            return await TryWatchedAsync(request, node, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            limit.Release();
        }
    }

    /// <summary>Sends a request once, and abandons it if its node goes silent while there are others to try.</summary>
    private async Task<Attempt> TryWatchedAsync(ApiRequest request, Uri node, CancellationToken cancellationToken)
    {
        using AttemptWatch? watch =
            probe?.HasAlternative(node) == true ? new AttemptWatch(probe, node, request.Wait, cancellationToken) : null;
        return await exchange.TryAsync(request, node, watch?.Token ?? cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the error to report if the call fails after this attempt.</summary>
    private static WiberApiException Explain(ApiRequest request, WiberApiException error, WiberApiException? last, bool isOfLeader)
    {
        if (error.Code != WiberErrorCodes.Unreachable)
        {
            return error;
        }

        // A reader keeps waiting for a cluster that has nodes but no majority.
        if (request.Wait > TimeSpan.Zero && last is { AwaitsLeader: true })
        {
            return last;
        }

        return isOfLeader
            ? new WiberApiException(
                error.Code, null, $"this client can reach a follower but not the leader: {error.Detail}", error)
            : error;
    }

    /// <summary>
    /// Whether every node is untrusted, belongs to another cluster, or is denied by the forward proxy. A retry changes none of that.
    /// </summary>
    private bool IsLastShut(HashSet<Uri> shut, Uri node, Attempt attempt) =>
        attempt.Error is { Code: WiberErrorCodes.Untrusted or WiberErrorCodes.OtherCluster } or { Code: WiberErrorCodes.Forbidden, Status: null }
        && shut.Add(node) && directory.Nodes.All(shut.Contains);

    /// <summary>Whatever else failed, that another cluster has the address of a node is what its user can mend.</summary>
    private static WiberApiException? WithOther(WiberApiException? last, WiberApiException? other) =>
        last is null || other is null
            ? last ?? other
            : new WiberApiException(last.Code, last.Status, $"{last.Detail}; {other.Detail}", other);

    /// <summary>
    /// What the deadline must leave for one more attempt after a node said that it cannot act. A write that is sent too late to be
    /// answered turns an outcome that is known into one that is not.
    /// </summary>
    private static TimeSpan TimeForAnswer(ApiRequest request, Attempt attempt)
    {
        if (!request.IsWrite || attempt is not { Outcome: AttemptOutcome.NotDone, Error.Status: not null })
        {
            return TimeSpan.Zero;
        }

        TimeSpan quarter = request.Timeout / 4;
        return quarter < Timing.ResponseTimeMax ? quarter : Timing.ResponseTimeMax;
    }

    /// <summary>
    /// A node that waits for the next leader tells of it at once. It must say that there is none in time, though: a write whose
    /// answer nobody waited for is one of unknown outcome.
    /// </summary>
    private static TimeSpan LeaderWait(ApiRequest request, TimeSpan left)
    {
        TimeSpan third = (left < request.AttemptTimeout ? left : request.AttemptTimeout) / 3;
        return third < Timing.LeaderWaitMax ? third : Timing.LeaderWaitMax;
    }

    /// <summary>
    /// A rejection does not settle an earlier attempt without a response, unless the request was invalid then too. For a POST even
    /// that is unknown: the topic's size limit may have been lowered since, and the JSON fallback is larger than the binary body.
    /// A failed condition does settle it, because all attempts with one sequence number have the same outcome.
    /// </summary>
    private static WiberApiException Refused(ApiRequest request, WiberApiException error, bool mayBeDone) =>
        request.IsWrite && mayBeDone && (request.Method == HttpMethod.Post || !error.IsOfRequestItself)
        && error.Code != WiberErrorCodes.ConditionFailed
            ? new WiberApiException(
                WiberErrorCodes.OutcomeUnknown,
                error.Status,
                $"the outcome of an earlier attempt is unknown, and the retry was rejected: {error.Detail}",
                error)
            : error;

    private WiberApiException GaveUp(long start, WiberApiException? last, bool mayBeDone)
    {
        string cause = last is null ? "every node redirected to another node as the leader" : last.Detail;
        string detail = $"gave up after {exchange.Time.GetElapsedTime(start).TotalSeconds:0.0} s; last attempt: {cause}";
        return mayBeDone
            ? new WiberApiException(WiberErrorCodes.OutcomeUnknown, last?.Status,
                $"an attempt was not confirmed, so the write may or may not be stored; {detail}", last)
            : new WiberApiException(last?.Code ?? WiberErrorCodes.NoLeader, last?.Status, detail, last);
    }
}
