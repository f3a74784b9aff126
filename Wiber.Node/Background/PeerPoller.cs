using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background;

/// <summary>Sends the requests of one job to other nodes. One thread at a time.</summary>
internal sealed class PeerPoller(PeerClient client, NodeAddresses addresses, CancellationToken stopping)
{
    private readonly List<Task> _polls = [];

    public JobSignal Responded { get; } = new();

    /// <summary>Completes when the requests in flight have ended.</summary>
    public Task Completion => Task.WhenAll(_polls);

    /// <inheritdoc cref="DiskWatchParts.Poll"/>
    public void Poll(Member member, Action<PeerDisk?> onEnd) => Track(PollAsync(
        () => client.GetDiskAsync(addresses.PeerUri(member), stopping), disk => onEnd(disk?.Node == member.Id.Value ? disk : null)));

    /// <inheritdoc cref="Digests.DigestParts.Poll"/>
    public void Poll(Member member, PeerDigestsRequest request, Action<PeerDigests?> onEnd) =>
        Track(PollAsync(() => client.GetDigestsAsync(addresses.PeerUri(member), member.Id, request, stopping), onEnd));

    /// <inheritdoc cref="FounderParts.Identify"/>
    public void Identify(Uri peer, Action<PeerIdentity?> onEnd) => Track(PollAsync(() => client.GetIdentityAsync(peer, stopping), onEnd));

    /// <inheritdoc cref="FounderParts.Join"/>
    public void Join(Uri leader, JoinRequest request, Action<JoinResult> onEnd) => Track(PollAsync(
        async () => new JoinResult(IsNameTaken: !await client.TryJoinAsync(leader, request, stopping)),
        onEnd,
        failure => new JoinResult(Failure: failure)));

    private void Track(Task poll)
    {
        _polls.RemoveAll(each => each.IsCompleted);
        _polls.Add(poll);
    }

    private async Task PollAsync<T>(Func<Task<T>> send, Action<T?> onEnd, Func<string, T>? fromFailure = null)
    {
        T? response = default;
        try
        {
            response = await send();
        }
        catch (Exception exception) when (exception is PeerAnswerException || stopping.IsCancellationRequested)
        {
            // The job polls again.
            response = fromFailure is null ? default : fromFailure(exception.Message);
        }
        finally
        {
            onEnd(response);
            Responded.Set();
        }
    }
}
