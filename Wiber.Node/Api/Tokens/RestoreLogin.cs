using System.Security.Cryptography;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>
/// The admin token that a restore creates. The backup may predate replicated tokens, so it writes the token to the first node's file. That
/// node then replicates it, and recognizes it by its name.
/// </summary>
internal static class RestoreLogin
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    public static string CreateName(LogIndex restoredTo) => PrefixOf(restoredTo) + RandomNumberGenerator.GetHexString(6, lowercase: true);

    /// <summary>Completes when the cluster has the token, or at once if there is none.</summary>
    public static async Task ReplicateAsync(
        MessageBroker broker, TokenChanges tokenChanges, Authenticator? authenticator, CancellationToken stop)
    {
        while (broker.RestoredTo > LogIndex.Zero && FindPending(broker, authenticator) is { } login)
        {
            try
            {
                await tokenChanges.ProposeAsync(new PutToken(login, IsOverlay: false, LogIndex.Zero), Caller.Cluster, stop);
            }
            catch (ProblemException error) when (error.Problem.Code == TokenProblems.TooMany().Code)
            {
                // The token still works on this node, which suffices to revoke others.
                return;
            }
            catch (ProblemException)
            {
                // The cluster has no leader, or has not raised its version yet.
            }

            await Task.Delay(RetryInterval, stop);
        }
    }

    private static string PrefixOf(LogIndex restoredTo) => $"restore-{restoredTo}-";

    private static TokenEntry? FindPending(
        MessageBroker broker,
        Authenticator? authenticator) => broker.Tokens.Filter(authenticator!.Store.FileEntries).FirstOrDefault(
        entry => entry.Name.StartsWith(PrefixOf(broker.RestoredTo), StringComparison.Ordinal)
            && broker.Tokens.Find(entry.Name) is null);
}
