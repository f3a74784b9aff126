using Wiber.Client.Security;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>Decides which secrets of a token are valid after a rotation, and until when.</summary>
/// <param name="state">The cluster's tokens.</param>
/// <param name="files">The entries of the nodes' token files.</param>
/// <param name="now">The system time.</param>
internal sealed class RotationPlan(TokenState state, IReadOnlyList<TokenEntry> files, DateTimeOffset now)
{
    /// <summary>Returns the command, or null if the token has this secret already, so that a client can retry.</summary>
    /// <exception cref="ProblemException">The rotation is rejected.</exception>
    public RotateToken? Decide(string name, TokenRotation rotation)
    {
        long graceMs = rotation.GraceMs ?? TokenRotation.GraceMsDefault;
        Require(graceMs is >= 0 and <= TokenRotation.GraceMsMax, $"graceMs must be 0 to {TokenRotation.GraceMsMax} (365 days), not {graceMs}");
        Require(ApiToken.IsWellFormed(rotation.Token), "a token must be wiber_ followed by 256 random bits in base64url");
        StoredToken? stored = state.Find(name);
        string hash = Convert.ToHexString(ApiToken.Hash(rotation.Token!));
        if (stored is { IsOverlay: false } && TokenState.HashOf(stored.Entry) == hash)
        {
            return null;
        }

        IReadOnlyList<TokenEntry> all = state.Merge(files);
        TokenEntry old = FindCurrent(all, name);
        if (state.FindRevoked(hash) is not null || all.Any(each => TokenState.HashOf(each) == hash))
        {
            throw new ProblemException(TokenProblems.Reused());
        }

        TokenEntry next = old.WithSecret(rotation.Token!) with { ExpiresAt = rotation.ExpiresAt ?? old.ExpiresAt };
        Require(!(next.ExpiresAt <= now), $"the expiry time {next.ExpiresAt:u} of token \"{name}\" is in the past; specify a new one (--expires-in)");

        string oldHash = TokenState.HashOf(old);
        var replaced = new PreviousSecret(oldHash, old.Scram, old.ExpiresAt, files.Any(each => TokenState.HashOf(each) == oldHash));
        PreviousSecret[] previous =
        [
            .. from secret in (stored?.Previous ?? []).Append(replaced)
               let until = new[] { secret.Until, next.ExpiresAt, now.AddMilliseconds(graceMs) }.Min()
               select secret with { Until = until > now ? until : null },
        ];
        Require(
            previous.Count(secret => secret.Until is not null) <= PreviousSecret.CountMax,
            $"token \"{name}\" has the maximum of {PreviousSecret.CountMax} earlier secrets; "
            + "wait until a grace period ends, or end them all with a grace period of 0");
        return new RotateToken(next, stored?.Version ?? LogIndex.Zero, previous);
    }

    private static TokenEntry FindCurrent(IReadOnlyList<TokenEntry> all, string name)
    {
        TokenEntry[] named = [.. all.Where(each => each.Name == name && !each.IsPrevious)];
        TokenEntry first = named.FirstOrDefault() ?? throw new ProblemException(TokenProblems.Unknown(name));

        // The grace period would give one of them the rights of another.
        Require(
            named.All(each => TokenState.HashOf(each) == TokenState.HashOf(first) && each.Rights.Equals(first.Rights)),
            $"there are different tokens named \"{name}\"; find them with `wiber token list`, and remove all but one from the token files");
        Require(
            !StoredToken.HasOnlyPasswords(first),
            $"\"{name}\" is a Kafka user with a password instead of a token; change the password with Kafka's tools");
        return first;
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new ProblemException(Problem.InvalidArgument(problem));
        }
    }
}
