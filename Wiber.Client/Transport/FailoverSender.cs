using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using Wiber.Client.Api;

namespace Wiber.Client.Transport;

/// <summary>
/// Sends a request until a node answers it: follows the leader, goes to the next node when one fails, until the call's deadline.
/// </summary>
/// <param name="directory">The nodes.</param>
/// <param name="exchange">The connections to them.</param>
/// <param name="report">Told of redirects, failed attempts and answers; null for nobody.</param>
/// <param name="probe">Ends attempts at silent nodes early; null to wait for their timeouts.</param>
internal sealed class FailoverSender(
    NodeDirectory directory, NodeExchange exchange, AttemptReport? report = null, LivenessProbe? probe = null)
{
    /// <summary>Followers stop naming a dead leader sooner, so one that is still named after this time is unreachable only from here.</summary>
    private static readonly TimeSpan ForwardAfter = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LeaderWaitMax = TimeSpan.FromMilliseconds(500);

    /// <summary>With less than this left a write that is known not to be stored is not sent again; of a short call a quarter.</summary>
    private static readonly TimeSpan AnswerTimeMax = TimeSpan.FromSeconds(1);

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
        long start = Stopwatch.GetTimestamp();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(request.Timeout);
        var pace = new RetryPace(directory.Nodes.Count);

        // Where the search over the list stands, and the node to send to, which is another one after a redirect: a node that
        // keeps naming a dead leader must not keep the search from the rest of the list.
        Uri position = request.First?.Node ?? SkipSilent(directory.Preferred, justFailed: null);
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
                bool isToForward = false;
                if (attempt.Outcome is AttemptOutcome.Answered or AttemptOutcome.Refused)
                {
                    report?.NoteAnswer(node);
                }

                if (attempt.Outcome == AttemptOutcome.Answered)
                {
                    // The response of a stalled node is valid, but the next call is to see what the majority has.
                    bool isStalled = attempt.Headers?.NonValidated.Contains(WiberHeaders.Stalled) == true;
                    directory.Prefer(isStalled ? After(node, justFailed: node) : node);
                    return attempt;
                }

                // Whose caller gave up, that node was given no time: nothing is to be told of it.
                cancellationToken.ThrowIfCancellationRequested();
                switch (attempt.Outcome)
                {
                    case AttemptOutcome.Refused when mayBeDone && attempt.Error!.Code == request.DoneCode:
                        return attempt;
                    case AttemptOutcome.Refused:
                        throw Refused(attempt.Error!, request.IsWrite && mayBeDone);
                    case AttemptOutcome.Redirected:
                        leader = attempt.Leader!;
                        isToForward = !asked.IsToForward && IsUnreachable(leader);
                        node = isToForward ? node : leader;
                        break;
                    case AttemptOutcome.Unknown when request is { IsWrite: true, IsRepeatable: false }:
                        throw GaveUp(start, attempt.Error, mayBeDone: true);
                    case AttemptOutcome.NotDone when IsLastShut(shut, node, attempt):
                        throw Refused(attempt.Error!, request.IsWrite && mayBeDone);
                    default:
                        mayBeDone |= attempt.Outcome == AttemptOutcome.Unknown;
                        if (last is not null && attempt.Error!.Status is null && deadline.IsCancellationRequested)
                        {
                            // It was given too little time to answer; what was answered before says more.
                            throw GaveUp(start, WithOther(last, other), request.IsResend || (request.IsWrite && mayBeDone));
                        }

                        (last, other) = attempt.Error!.Code == WiberErrorCodes.OtherCluster
                            ? (last, attempt.Error)
                            : (Explain(request, attempt.Error, last, node == leader), other);
                        position = After(position, justFailed: node);
                        node = position;
                        break;
                }

                // The first node was not asked to wait for a leader. The next one is, and tells of it sooner than a pause ends.
                bool isWaitNext = request.IsWrite && asked.LeaderWait == TimeSpan.Zero
                    && attempt.Error?.Code == WiberErrorCodes.NoLeader;
                TimeSpan pause = isWaitNext ? TimeSpan.Zero : pace.After(attempt);
                TimeSpan left = request.Timeout - Stopwatch.GetElapsedTime(start);
                if (pause >= left - (mayBeDone ? TimeSpan.Zero : TimeForAnswer(request, attempt)))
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

                await Task.Delay(pause, deadline.Token).ConfigureAwait(false);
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
            await limit.WaitAsync(cancellationToken).ConfigureAwait(false);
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
        bool isOnlyNode = directory.Nodes is [var only] && only == node;
        using AttemptWatch? watch = probe is null || isOnlyNode ? null : new AttemptWatch(probe, node, request.Wait, cancellationToken);
        return await exchange.TryAsync(request, node, watch?.Token ?? cancellationToken).ConfigureAwait(false);
    }

    private Uri After(Uri position, Uri justFailed) => SkipSilent(directory.After(position, justFailed), justFailed);

    /// <summary>Returns the first node from this one on that is not known to be silent, or this one if all are.</summary>
    /// <remarks>Skipped nodes are checked in the background, so they are used again as soon as they respond.</remarks>
    private Uri SkipSilent(Uri first, Uri? justFailed)
    {
        Uri node = first;
        for (int i = 0; probe is not null && i <= directory.Nodes.Count; i++)
        {
            if (!exchange.Health[node].IsSilent)
            {
                return node;
            }

            _ = probe.CheckAsync(node);
            node = directory.After(node, justFailed ?? node);
        }

        return first;
    }

    /// <summary>Whether requests for the leader have to go through a follower. A background check ends that state.</summary>
    private bool IsUnreachable(Uri leader)
    {
        if (probe is null || exchange.Health[leader].FailingFor < ForwardAfter)
        {
            return false;
        }

        _ = probe.CheckAsync(leader);
        return true;
    }

    /// <summary>Returns the error to report if the call fails after this attempt.</summary>
    private static WiberApiException Explain(ApiRequest request, WiberApiException error, WiberApiException? last, bool isOfLeader)
    {
        if (error.Code != WiberErrorCodes.Unreachable)
        {
            return error;
        }

        // A reader keeps waiting for a cluster that has nodes but no majority.
        if (request.Wait > TimeSpan.Zero && last?.Code == WiberErrorCodes.NoLeader)
        {
            return last;
        }

        return isOfLeader
            ? new WiberApiException(
                error.Code, null, $"this client can reach a follower but not the leader: {error.Detail}", error)
            : error;
    }

    /// <summary>
    /// Whether no node of the list has a certificate that is trusted, or is of this cluster: waiting does not make one better.
    /// </summary>
    private bool IsLastShut(HashSet<Uri> shut, Uri node, Attempt attempt) =>
        attempt.Error!.Code is WiberErrorCodes.Untrusted or WiberErrorCodes.OtherCluster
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
        return quarter < AnswerTimeMax ? quarter : AnswerTimeMax;
    }

    /// <summary>
    /// A node that waits for the next leader tells of it at once. It must say that there is none in time, though: a write whose
    /// answer nobody waited for is one of unknown outcome.
    /// </summary>
    private static TimeSpan LeaderWait(ApiRequest request, TimeSpan left)
    {
        TimeSpan third = (left < request.AttemptTimeout ? left : request.AttemptTimeout) / 3;
        return third < LeaderWaitMax ? third : LeaderWaitMax;
    }

    /// <summary>
    /// A refusal after an attempt without an answer does not say what became of that attempt: things may have changed since. Only
    /// what is wrong with the request itself was wrong with it then, too.
    /// </summary>
    private static WiberApiException Refused(WiberApiException error, bool mayBeDone) =>
        mayBeDone && !error.IsOfRequestItself
            ? new WiberApiException(
                WiberErrorCodes.OutcomeUnknown,
                error.Status,
                $"the outcome of an earlier attempt is unknown, and the retry was rejected: {error.Detail}",
                error)
            : error;

    private static WiberApiException GaveUp(long start, WiberApiException? last, bool mayBeDone)
    {
        string cause = last is null ? "every node redirected to another node as the leader" : last.Detail;
        string detail = $"gave up after {Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s; last attempt: {cause}";
        return mayBeDone
            ? new WiberApiException(WiberErrorCodes.OutcomeUnknown, last?.Status,
                $"an attempt was not confirmed, so the write may or may not be stored; {detail}", last)
            : new WiberApiException(last?.Code ?? WiberErrorCodes.NoLeader, last?.Status, detail, last);
    }
}

/// <summary>One request to one node and what came of it.</summary>
/// <param name="Outcome">What came of it.</param>
internal sealed record Attempt(AttemptOutcome Outcome)
{
    /// <summary>The body of an answer.</summary>
    public byte[] Answer { get; init; } = [];

    /// <summary>Where a message is that was published over a connection for that.</summary>
    public PublishAnswer? Published { get; init; }

    /// <summary>The headers of an answer.</summary>
    public HttpResponseHeaders? Headers { get; init; }

    /// <summary>An answer whose body is unread, if the request asked for that; whoever takes it disposes of it.</summary>
    public HttpResponseMessage? Response { get; init; }

    /// <summary>The leader, of a redirect.</summary>
    public Uri? Leader { get; init; }

    /// <summary>How long the node asks to be left alone.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>The failure, of anything but an answer or a redirect.</summary>
    public WiberApiException? Error { get; init; }
}

/// <summary>What came of sending a request to one node.</summary>
internal enum AttemptOutcome
{
    /// <summary>The node answered.</summary>
    Answered,

    /// <summary>The node refuses the request, and so would any other.</summary>
    Refused,

    /// <summary>The node named the leader.</summary>
    Redirected,

    /// <summary>The node did not act on the request; another one, or the same one later, may.</summary>
    NotDone,

    /// <summary>There was no answer, or one that does not say whether the node acted.</summary>
    Unknown,
}

/// <summary>
/// How long one call waits between attempts. A round over all nodes goes without waiting; between rounds the wait doubles up to a
/// limit, and is random within its upper half, so that callers that failed together do not come back together. A node that says
/// after what time to come back is left alone for that time, up to a limit, in front of the wait.
/// </summary>
internal sealed class RetryPace(int nodeCount)
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(320);

    /// <summary>A node that asks to be left alone for longer is asked again after this time.</summary>
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromSeconds(60);

    private TimeSpan _next = First;
    private int _attemptsInRound;

    /// <summary>How long to wait before the next attempt.</summary>
    public TimeSpan After(Attempt attempt)
    {
        _attemptsInRound++;

        // A node that answers that it cannot act is asked again only after a pause; one more attempt follows a redirect.
        bool isTurnedAway = attempt is { Outcome: AttemptOutcome.NotDone, Error.Status: not null };
        bool isRoundOver = isTurnedAway || _attemptsInRound > nodeCount;
        if (!isRoundOver)
        {
            return TimeSpan.Zero;
        }

        _attemptsInRound = 0;
        TimeSpan wait = _next * (0.5 + (Random.Shared.NextDouble() / 2));
        _next = TimeSpan.FromTicks(Math.Min(_next.Ticks * 2, Longest.Ticks));
        TimeSpan asked = attempt.RetryAfter < RetryAfterMax ? attempt.RetryAfter : RetryAfterMax;
        return asked + wait;
    }
}

/// <summary>The nodes' addresses, and the one that calls go to first: the leader as last heard of.</summary>
internal sealed class NodeDirectory
{
    private readonly Uri[] _nodes;
    private volatile Uri _preferred;

    public NodeDirectory(IEnumerable<Uri> nodes)
    {
        _nodes = nodes.ToArray();
        _preferred = _nodes.Length > 0
            ? _nodes[0]
            : throw new ArgumentException("at least one node address is required", nameof(nodes));
    }

    public IReadOnlyList<Uri> Nodes => _nodes;

    public Uri Preferred => _preferred;

    public void Prefer(Uri node) => _preferred = node;

    /// <summary>The node of the list to try after this one, but not the one that just failed if there is another.</summary>
    public Uri After(Uri node, Uri justFailed)
    {
        // A leader that others named may not be in the list; the search then begins with the first.
        int index = (Array.IndexOf(_nodes, node) + 1) % _nodes.Length;
        return _nodes[index] == justFailed ? _nodes[(index + 1) % _nodes.Length] : _nodes[index];
    }
}

/// <summary>
/// A producer: numbers publishes from 1 and keeps the open ones close together: from the oldest that is open to the newest there
/// are never more than <see cref="Size"/> numbers. A node remembers a producer's last 1024 numbers; a retry outside of them could
/// not be told from a new publish, so counting the open ones alone would not do.
/// </summary>
internal sealed class PublishWindow : IDisposable
{
    /// <summary>Numbers in the window; half of what a node remembers.</summary>
    public const int Size = 512;

    private readonly SemaphoreSlim _free = new(Size, Size);
    private readonly bool[] _closed = new bool[Size];
    private readonly object _sync = new();
    private ulong _oldest = 1;
    private ulong _next = 1;
    private bool _isRetired;

    /// <summary>Random, never 0.</summary>
    public ulong ProducerId { get; } = NewProducerId();

    /// <summary>
    /// Takes the next number, after a wait if the window is full; nothing if this producer was retired meanwhile.
    /// </summary>
    public async Task<PublishIdentity?> TryOpenAsync(CancellationToken cancellationToken)
    {
        await _free.WaitAsync(cancellationToken).ConfigureAwait(false);
        return TakeNumber();
    }

    /// <summary>Takes the next number if none has to be waited for.</summary>
    public PublishIdentity? TryOpen() => _free.Wait(0) ? TakeNumber() : null;

    private PublishIdentity? TakeNumber()
    {
        lock (_sync)
        {
            if (!_isRetired)
            {
                return new PublishIdentity(ProducerId, _next++);
            }
        }

        _free.Release();
        return null;
    }

    /// <summary>Gives out no more numbers, so that nodes go on remembering those that were.</summary>
    public void Retire()
    {
        lock (_sync)
        {
            _isRetired = true;
        }
    }

    /// <summary>Closes a number: its publish is over and will not be retried.</summary>
    public void Close(ulong sequence)
    {
        int freed = 0;
        lock (_sync)
        {
            _closed[sequence % Size] = true;
            while (_oldest < _next && _closed[_oldest % Size])
            {
                _closed[_oldest % Size] = false;
                _oldest++;
                freed++;
            }
        }

        if (freed > 0)
        {
            _free.Release(freed);
        }
    }

    public void Dispose() => _free.Dispose();

    private static ulong NewProducerId()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        ulong id;
        do
        {
            RandomNumberGenerator.Fill(bytes);
            id = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        }
        while (id == 0);
        return id;
    }
}
