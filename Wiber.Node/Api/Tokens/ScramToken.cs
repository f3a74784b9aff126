using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;

namespace Wiber.Node.Api.Tokens;

/// <summary>
/// The bearer token of a client that logged in with SCRAM, for requests that its node forwards to the leader. It consists of the
/// user name and the client key, which the login reveals to the node and which the stored keys verify but do not yield.
/// </summary>
internal static class ScramToken
{
    private const string Prefix = "scram.";

    public static string Of(string user, ReadOnlySpan<byte> clientKey) => $"{Prefix}{user}.{Base64Url.EncodeToString(clientKey)}";

    public static bool TryRead(string token, [NotNullWhen(true)] out string? user, [NotNullWhen(true)] out byte[]? clientKey)
    {
        int dot = token.LastIndexOf('.');
        bool isValid = token.StartsWith(Prefix, StringComparison.Ordinal) && dot >= Prefix.Length
            && Base64Url.IsValid(token.AsSpan(dot + 1));
        user = isValid ? token[Prefix.Length..dot] : null;
        clientKey = isValid ? Base64Url.DecodeFromChars(token.AsSpan(dot + 1)) : null;
        return isValid;
    }
}
