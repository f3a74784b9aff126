namespace Wiber.Client.Transport.Policy;

/// <summary>What follows an attempt: the call's result, its error, or else another attempt after a delay.</summary>
internal sealed record CallStep
{
    public Attempt? Result { get; init; }

    public WiberApiException? Error { get; init; }

    public long DelayMs { get; init; }

    /// <summary>For the log: the leader that the attempt has revealed, and the follower that is to forward to it.</summary>
    public (Uri Leader, Uri? Through)? Redirect { get; init; }

    /// <summary>For the log: why the call fails over.</summary>
    public string? Failure { get; init; }
}

/// <summary>
/// The retry rules of one call. The driver repeats <see cref="CreateAttempt"/>, <see cref="NoteAttempt"/> and <see cref="Decide"/>
/// until a step has a result or an error.
/// </summary>
internal sealed partial class Call
{
    private readonly ClientPolicy _policy;
    private readonly LinkTable _links;
    private readonly CallErrors _errors = new();

    /// <summary>Where the search stands. A node that keeps naming a dead leader must not keep it from the rest of the list.</summary>
    private Uri _position;
    private Uri? _leader;
    private Route _route;
    private Attempt? _attempt;
    private int _attemptsInRound;
    private int _attemptsSinceRedirect;
    private int _rounds;

    /// <param name="policy">The client's policy.</param>
    /// <param name="request">The request.</param>
    /// <param name="pinned">The only node to ask, whose failure is then the result; null to fail over.</param>
    public Call(ClientPolicy policy, ApiRequest request, Uri? pinned = null)
    {
        (_policy, _links, Request) = (policy, policy.Links, request);
        Node = _position = pinned ?? request.First?.Node ?? _links.ChooseFirst();
        _route = new Route(Node, null, null);
        Budget = pinned is null ? new CallBudget(policy, request.Timeout, request.Start ?? policy.Time.Now) : null;
        if (request.Start is not null)
        {
            Budget?.NoteQueued();
        }
    }

    /// <summary>The node of the current attempt.</summary>
    public Uri Node { get; private set; }

    /// <summary>The request as the current attempt sends it.</summary>
    public ApiRequest Request { get; private set; }

    /// <summary>Null for a pinned call, which has only the timeouts of its attempts.</summary>
    public CallBudget? Budget { get; }

    public PendingRequest CreateAttempt()
    {
        _route = Request.IsVerification ? _route : _links.Resolve(Node, isLarge: Request.Body.Length >= SocketMeter.ChunkBytes);
        return new PendingRequest(_links, Budget is null ? PendingKind.Pinned : PendingKind.Failover, Request, Node, _route)
        {
            Budget = Budget,
        };
    }

    /// <summary>Returns the next step, or null while it depends on a probe. The driver then asks again after every event.</summary>
    public CallStep? Decide() => ShouldResend(_attempt!) switch
    {
        null when Budget is null || !_policy.Time.IsDue(Budget.Expiry) => null,
        true => new CallStep(),
        _ => Budget is null ? new CallStep { Result = _attempt } : FailOver(_attempt!, Budget),
    };

    private CallStep FailOver(Attempt attempt, CallBudget budget)
    {
        _sends = 0;
        _attemptsSinceRedirect++;
        budget.NoteAttempt(Request, attempt, _links[Node]);
        if (attempt.Outcome == AttemptOutcome.Unknown)
        {
            // The request may be stored, so it is no longer splittable: its parts would have new sequence numbers.
            _errors.IsUnconfirmed = true;
            Request = Request with { Hint = PublishHint.Retry };
        }

        switch (attempt.Outcome)
        {
            case AttemptOutcome.Answered or AttemptOutcome.Refused:
                _policy.Backoff.NoteSuccess();
                _policy.LastFailure = attempt.Error is { Code: WiberErrorCodes.Unauthorized } ? attempt.Error : null;
                return attempt.Error is { } rejection ? Reject(attempt, rejection) : Succeed(attempt);
            case AttemptOutcome.Redirected:
                bool isNamedAgain = _leader == attempt.Leader && _attemptsSinceRedirect <= _links.ListNodes().Length + 1;
                (_leader, _attemptsSinceRedirect) = (attempt.Leader!, 0);
                bool isToForward = !Request.IsToForward && _links.IsUnreachable(_leader, isNamedAgain);
                Node = isToForward ? Node : _leader;
                return Retry(attempt, budget, isToForward);
            case AttemptOutcome.NotDone when attempt.Error!.Code == WiberErrorCodes.NotLeader && !Request.IsToForward:
                // The redirect is unusable: it would leave TLS.
                Request = Request with { IsToForward = true, LeaderWait = TimeSpan.Zero };
                return new CallStep();
            case AttemptOutcome.NotDone when _errors.IsShutOut(Node, attempt.Error!, _links):
                return new CallStep { Error = _errors.Reject(Request, attempt.Error!) };
            case AttemptOutcome.Unknown when Request is { IsWrite: true, IsRepeatable: false }:
                return new CallStep { Error = _errors.GiveUp(Request, budget, attempt.Error) };
            default:
                _policy.LastFailure = attempt.Error;
                _errors.Note(Request, attempt.Error!, isOfLeader: Node == _leader, isCutShort: budget.LeftMs <= 0);
                Node = _position = _links.ChooseAfter(_position, justFailed: Node);
                return Retry(attempt, budget, isToForward: false);
        }
    }

    private CallStep Succeed(Attempt attempt)
    {
        Uri responder = _links.NoteSuccess(Node, attempt.Origin);
        return new CallStep
        {
            Result = _errors.IsUnconfirmed ? attempt with { FollowsUnconfirmed = true } : attempt,
            Redirect = responder != Node && !Request.IsToForward && attempt.Origin?.ForwardedBy is not null ? (responder, null) : null,
        };
    }

    private CallStep Reject(Attempt attempt, WiberApiException error)
    {
        if (error.Code == WiberErrorCodes.InvalidMessage && attempt.Origin is { AppliesAllRules: false } && Request.JsonBody?.Invoke() is { } body)
        {
            Request = Request with { Body = body.Bytes, ContentType = body.ContentType, JsonBody = null, LeaderWait = TimeSpan.Zero };
            return new CallStep();
        }

        return _errors.IsUnconfirmed && error.Code == Request.DoneCode
            ? new CallStep { Result = attempt }
            : new CallStep { Error = _errors.Reject(Request, error) };
    }

    private CallStep Retry(Attempt attempt, CallBudget budget, bool isToForward)
    {
        // A write that is sent too late for its response turns a known outcome into an unknown one.
        bool isDeclined = attempt is { Outcome: AttemptOutcome.NotDone, Error.Status: not null };
        long usableMs = budget.LeftMs
            - (Request.IsWrite && isDeclined && !_errors.IsUnconfirmed ? Math.Min(Request.Timeout.ToMs() / 4, Timing.ResponseMsMax) : 0);

        // The first node was not asked to wait for a leader. The next one is, and reports it sooner than a backoff ends.
        bool awaitsLeader = Request is { IsWrite: true, LeaderWait.Ticks: 0 } && attempt.Error?.Code == WiberErrorCodes.NoLeader;

        // All nodes are tried once without a delay, plus one redirect, unless one responds that it cannot act now.
        long delayMs = 0;
        if (!awaitsLeader && (++_attemptsInRound > _links.ListNodes().Length || isDeclined))
        {
            _attemptsInRound = 0;
            delayMs = _policy.Backoff.NoteFailure(attempt, _rounds++, usableMs);
        }

        if (delayMs >= usableMs)
        {
            // Calls that are too short for a whole round would otherwise all fail at the same nodes.
            bool isSearching = attempt.Error is null or { Code: WiberErrorCodes.NoLeader or WiberErrorCodes.Unreachable };
            _links.Preferred = isSearching ? Node : _links.Preferred;
            return new CallStep { Error = _errors.GiveUp(Request, budget) };
        }

        // A node that waits for a leader must report in time that there is none, or else the write's outcome is unknown.
        long leaderWaitMs = Math.Clamp(Math.Min(budget.LeftMs - delayMs, Request.AttemptTimeout.ToMs()) / 3, 1, Timing.LeaderWaitMsMax);
        Request = Request with { IsToForward = isToForward, LeaderWait = TimeSpan.FromMilliseconds(Request.IsWrite ? leaderWaitMs : 0) };
        return new CallStep
        {
            DelayMs = delayMs,
            Redirect = attempt.Leader is { } leader ? (leader, isToForward ? Node : null) : null,
            Failure = attempt.Error?.Detail,
        };
    }
}
