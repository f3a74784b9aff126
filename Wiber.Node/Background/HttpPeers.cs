using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background;

/// <summary>Sends the requests of background jobs to the peer ports of the other nodes.</summary>
internal sealed class HttpPeers(
    NodeAddresses addresses, PeerNetwork network, PeerClient client, IClockSource clock, ILogger logger, CancellationToken stopping) : IPeers
{
    private readonly ClockPeers _clocks = new(addresses, client, clock);
    private readonly LogPeers _logs = new(addresses, client, stopping);
    private readonly List<Task> _requests = [];

    public NodeAddresses Addresses => addresses;

    public Membership Members { get => network.Members; set => network.Update(value); }

    public int AllowedVersion => VersionRaiser.AllowedBy(network.CommonVersion);

    public Func<MembershipClaim?> Claim { set => network.Claim = value; }

    /// <summary>Completes when the requests in flight have ended. The jobs must have stopped.</summary>
    public Task Completion => Task.WhenAll(_requests.Where(each => !each.IsCompleted));

    public bool IsConnected(NodeId peer) => network.IsConnected(peer);

    public bool TakeFenced() => network.TakeFenced();

    public IReadOnlyList<(string Name, Uri Address)> ListCallers() => network.ListCallers();

    public void Identify(Uri peer, Action<PeerIdentity?> onEnd) => Send(client.GetIdentityAsync(peer, stopping), onEnd);

    public void Join(Uri leader, JoinRequest request, Action<JoinResult> onEnd) =>
        Send(JoinAsync(leader, request), onEnd, failure => new JoinResult(Failure: failure));

    public void PollDisk(Member member, Action<PeerDisk?> onEnd) =>
        Send(client.GetDiskAsync(addresses.PeerUri(member), stopping), disk => onEnd(disk?.Node == member.Id.Value ? disk : null));

    public void PollDigests(Member member, PeerDigestsRequest request, Action<PeerDigests?> onEnd) =>
        Send(client.GetDigestsAsync(addresses.PeerUri(member), request, stopping), onEnd);

    public void MeasureClock(Member member, bool hasWallJumped, Action<(ClockExchange Sample, ClockAnnouncement Announcement)?> onEnd) =>
        Send(_clocks.MeasureAsync(member, hasWallJumped, stopping), onEnd);

    public IReadOnlyList<PeerLog> AskLogs(IReadOnlyList<Member> members, PeerLogRequest request) => _logs.Ask(members, request);

    public ArchivePage? FetchArchive(NodeId peer, CopyRequest request, ReplicaStatus status)
    {
        if (addresses.Of(peer.Value, status.Membership.Find(peer)) is not [var address, ..])
        {
            return null;
        }

        try
        {
            byte[] body = client
                .FetchArchiveAsync(
                    address.Peers, peer, ArchivePage.EncodeRequest(request), ArchivePage.BytesMax, network.Received, stopping)
                .GetAwaiter().GetResult();
            return ArchivePage.Decode(body);
        }
        catch (PeerAnswerException exception)
        {
            logger.LogDebug("node {Peer} did not supply archived messages: {Reason}", peer, exception.Message);
            return null;
        }
    }

    private async Task<JoinResult> JoinAsync(Uri leader, JoinRequest request) =>
        new(IsNameTaken: !await client.TryJoinAsync(leader, request, stopping));

    private void Send<T>(Task<T> request, Action<T?> onEnd, Func<string, T>? fromFailure = null)
    {
        Task completion = CompleteAsync(request, onEnd, fromFailure);
        lock (_requests)
        {
            _requests.RemoveAll(each => each.IsCompleted);
            _requests.Add(completion);
        }
    }

    private async Task CompleteAsync<T>(Task<T> request, Action<T?> onEnd, Func<string, T>? fromFailure)
    {
        T? response = default;
        try
        {
            response = await request;
        }
        catch (Exception exception) when (exception is PeerAnswerException || stopping.IsCancellationRequested)
        {
            // The job polls again.
            response = fromFailure is null ? default : fromFailure(exception.Message);
        }
        catch (Exception exception)
        {
            logger.LogError(exception, "a request to another node failed unexpectedly");
        }
        finally
        {
            onEnd(response);
        }
    }
}
