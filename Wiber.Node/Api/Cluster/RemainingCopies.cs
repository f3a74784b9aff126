using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// Checks that a majority of the voters that remain after a removal has all archived messages. Raft counts a voter that has the
/// log, and does not know that one of its archive files is lost.
/// </summary>
internal sealed class RemainingCopies(
    NodeId self, NodeAddresses addresses, PeerNetwork network, Archiver archiver, PeerClient peers)
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    /// <exception cref="ProblemException">Too few complete copies would remain.</exception>
    public async Task RequireAsync(Membership members, NodeId removed, CancellationToken aborted)
    {
        Member[] voters = [.. members.Members.Where(member => member.Role == MemberRole.Voter && member.Id != removed)];
        bool?[] isComplete = await Task.WhenAll(voters.Select(voter => IsCompleteAsync(voter, aborted)));
        string[] incomplete = [.. voters.Where((_, i) => isComplete[i] == false).Select(voter => voter.Id.Value)];
        if (incomplete.Length > 0 && isComplete.Count(each => each == true) <= voters.Length / 2)
        {
            throw new ProblemException(MemberProblems.IncompleteArchive(removed.Value, incomplete));
        }
    }

    /// <summary>Returns null if the voter does not respond.</summary>
    private async Task<bool?> IsCompleteAsync(Member voter, CancellationToken aborted)
    {
        if (voter.Id == self)
        {
            return archiver.Status.IsComplete;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(ResponseTimeout);
        try
        {
            return network.IsConnected(voter.Id)
                ? await peers.GetDiskAsync(addresses.PeerUri(voter), timeout.Token) is not { IsArchiveIncomplete: true }
                : null;
        }
        catch (Exception exception) when (exception is PeerAnswerException or OperationCanceledException)
        {
            aborted.ThrowIfCancellationRequested();
            return null;
        }
    }
}
