namespace Wiber.Client.Transport.Policy;

/// <summary>Derives the error of a call from those of its attempts. It never claims that an unconfirmed write is not stored.</summary>
internal sealed class CallErrors
{
    private HashSet<Uri>? _shut;
    private WiberApiException? _last;
    private WiberApiException? _otherCluster;

    /// <summary>Whether any attempt had an unknown outcome.</summary>
    public bool IsUnconfirmed { get; set; }

    /// <param name="request">The request.</param>
    /// <param name="error">The error of an attempt.</param>
    /// <param name="isOfLeader">Whether the attempt followed a redirect.</param>
    /// <param name="isCutShort">Whether the call's timeout ended the attempt, so that an earlier error is more useful.</param>
    public void Note(ApiRequest request, WiberApiException error, bool isOfLeader, bool isCutShort)
    {
        // A missing majority outranks a node that is down: a follower keeps waiting then, and another reader can read locally.
        bool isUnreachable = error.Code == WiberErrorCodes.Unreachable;
        bool keepsWaiting = isUnreachable && (request.Wait > TimeSpan.Zero || !request.IsWrite) && _last is { AwaitsLeader: true };
        if (error.Code == WiberErrorCodes.OtherCluster)
        {
            _otherCluster = error;
        }
        else if (!keepsWaiting && !(isCutShort && error.Status is null && _last is not null))
        {
            _last = isUnreachable && isOfLeader
                ? new WiberApiException(error.Code, null, $"this client can reach a follower but not the leader: {error.Detail}", error)
                : error;
        }
    }

    /// <summary>
    /// Whether every node is untrusted, belongs to another cluster, or is denied by the forward proxy. A retry changes none of that.
    /// </summary>
    public bool IsShutOut(Uri node, WiberApiException error, LinkTable links) =>
        error is { Code: WiberErrorCodes.Untrusted or WiberErrorCodes.OtherCluster } or { Code: WiberErrorCodes.Forbidden, Status: null }
        && (_shut ??= []).Add(node) && links.ListNodes().All(_shut.Contains);

    /// <summary>
    /// A rejection does not settle an earlier attempt without a response, unless the request was invalid then too. For a POST even
    /// that is unknown: the topic's size limit may have been lowered since, and the JSON fallback is larger than the binary body.
    /// A failed condition does settle it, because all attempts with one sequence number have the same outcome.
    /// </summary>
    public WiberApiException Reject(ApiRequest request, WiberApiException error) =>
        request.IsWrite && IsUnconfirmed && (request.Method == HttpMethod.Post || !error.IsOfRequestItself)
        && error.Code != WiberErrorCodes.ConditionFailed
            ? new WiberApiException(
                WiberErrorCodes.OutcomeUnknown,
                error.Status,
                $"the outcome of an earlier attempt is unknown, and the retry was rejected: {error.Detail}",
                error)
            : error;

    public WiberApiException GiveUp(ApiRequest request, CallBudget budget, WiberApiException? cause = null)
    {
        // Whatever else has failed, the user can fix that another cluster has the address of a node.
        cause ??= _last is null || _otherCluster is null
            ? _last ?? _otherCluster
            : new WiberApiException(_last.Code, _last.Status, $"{_last.Detail}; {_otherCluster.Detail}", _otherCluster);
        string detail = $"gave up after {budget.ElapsedMs / 1000.0:0.0} s; "
            + $"last attempt: {cause?.Detail ?? "every node redirected to another node as the leader"}";
        return request.IsResend || (request.IsWrite && IsUnconfirmed)
            ? new WiberApiException(
                WiberErrorCodes.OutcomeUnknown,
                cause?.Status,
                $"an attempt was not confirmed, so the write may or may not be stored; {detail}",
                cause)
            : new WiberApiException(cause?.Code ?? WiberErrorCodes.NoLeader, cause?.Status, detail, cause);
    }
}
