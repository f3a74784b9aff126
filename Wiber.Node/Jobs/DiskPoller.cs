using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Jobs;

/// <summary>Sends the requests of <see cref="DiskWatch"/> to other nodes. One thread at a time.</summary>
internal sealed class DiskPoller(PeerClient client, NodeAddresses addresses, CancellationToken stopping)
{
    private readonly List<Task> _polls = [];

    public JobSignal Responded { get; } = new();

    /// <summary>Completes when the requests in flight have ended.</summary>
    public Task Completion => Task.WhenAll(_polls);

    /// <inheritdoc cref="DiskWatchParts.Poll"/>
    public void Poll(Member member, Action<PeerDisk?> onEnd)
    {
        _polls.RemoveAll(poll => poll.IsCompleted);
        _polls.Add(PollAsync(member, onEnd));
    }

    private async Task PollAsync(Member member, Action<PeerDisk?> onEnd)
    {
        PeerDisk? disk = null;
        try
        {
            disk = await client.GetDiskAsync(addresses.PeerUri(member), stopping);
        }
        catch (Exception exception) when (exception is PeerAnswerException || stopping.IsCancellationRequested)
        {
            // The previous report counts until it expires.
        }
        finally
        {
            onEnd(disk?.Node == member.Id.Value ? disk : null);
            Responded.Set();
        }
    }
}
