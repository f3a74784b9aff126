using System.Security.Cryptography;
using Wiber.Client.Security;
using Wiber.Node.Broker.Model;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>Sets a SCRAM password so that the previous secret ends in every protocol.</summary>
internal static class PasswordChange
{
    /// <summary>Creates a hash that no bearer token matches.</summary>
    public static byte[] CreateHash() =>
        [.. new byte[StoredToken.MarkBytes], .. RandomNumberGenerator.GetBytes(ApiToken.HashBytes - StoredToken.MarkBytes)];

    /// <summary>
    /// Kafka's tools set one mechanism per request, so a further mechanism leaves a user's password in place. Any other change
    /// replaces all keys and the hash, which also closes the user's connections.
    /// </summary>
    public static TokenEntry Apply(TokenEntry token, IReadOnlyList<ScramCredential> added)
    {
        if (token.Scram.Any(old => added.Any(each => each.Mechanism == old.Mechanism)))
        {
            return token with { Hash = CreateHash(), Scram = added };
        }

        // The users of release 0.3.0 have no mark, so only the parameters of their keys distinguish them from tokens.
        return StoredToken.HasOnlyPasswords(token)
            ? token with { Scram = [.. token.Scram, .. added] }
            : token with { Hash = CreateHash(), Scram = [.. token.Scram.Where(old => !MayBeOfToken(old)), .. added] };
    }

    private static bool MayBeOfToken(ScramCredential keys) =>
        keys is { Iterations: ScramCredential.IterationsMin, Salt.Length: ScramCredential.SaltBytes };
}
