using System.Security.Cryptography;
using System.Text;
using Wiber.Node.Api.Tokens;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Kafka.Sasl;

/// <summary>The server's side of one SCRAM login (RFC 5802), without channel binding.</summary>
internal sealed class ScramExchange
{
    private const int NonceBytes = 24;

    private readonly string _header;
    private readonly string _clientFirst;
    private readonly string _clientNonce;
    private readonly string _nonce;
    private readonly ScramCredential[] _credentials;

    /// <summary>Reads the client's first message.</summary>
    /// <param name="mechanism">The mechanism of the handshake.</param>
    /// <param name="message">The message.</param>
    /// <param name="tokens">The node's tokens.</param>
    /// <exception cref="FormatException">The message is invalid.</exception>
    public ScramExchange(ScramMechanism mechanism, string message, IReadOnlyList<TokenEntry> tokens)
    {
        // "y" means that the client supports channel binding and has seen that the server does not.
        if (message.Split(',')
            is not [("n" or "y") and var flag, var authorizationId, ['n', '=', .. var user], ['r', '=', _, ..] nonce, ..]
            || (authorizationId.Length > 0 && authorizationId != $"a={user}"))
        {
            throw new FormatException("the first SCRAM message must be n,,n=USER,r=NONCE");
        }

        User = user.Replace("=2C", ",", StringComparison.Ordinal).Replace("=3D", "=", StringComparison.Ordinal);
        _header = $"{flag},{authorizationId},";
        _clientFirst = message[_header.Length..];
        _clientNonce = nonce[2..];
        _nonce = _clientNonce + Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(NonceBytes));
        ScramCredential[] known =
            [.. tokens.Where(token => token.Name == User).SelectMany(token => token.Scram).Where(each => each.Mechanism == mechanism)];
        _credentials = known.Length > 0 ? known : [Decoy(mechanism, User, tokens)];
        ServerFirst = $"r={_nonce},s={Convert.ToBase64String(_credentials[0].Salt.Span)},i={_credentials[0].Iterations}";
    }

    public string User { get; }

    public string ServerFirst { get; }

    /// <summary>Reads the client's final message.</summary>
    /// <returns>A <see cref="ScramToken"/> that is valid if the proof is right, and the response to send if it is.</returns>
    /// <exception cref="FormatException">The message is invalid, or belongs to another exchange.</exception>
    public (string Token, string ServerFinal) Finish(string message)
    {
        if (message.Split(',') is not [['c', '=', .. var binding], ['r', '=', .. var nonce], .., ['p', '=', .. var proof]]
            || binding != Convert.ToBase64String(Encoding.UTF8.GetBytes(_header)))
        {
            throw new FormatException("the final SCRAM message must be c=biws,r=NONCE,p=PROOF");
        }

        // librdkafka before 2.6.1 repeats its own nonce.
        if (nonce != _nonce && nonce != _clientNonce + _nonce)
        {
            throw new FormatException("the final SCRAM message has the wrong nonce");
        }

        byte[] signed = Encoding.UTF8.GetBytes($"{_clientFirst},{ServerFirst},{message[..message.LastIndexOf(',')]}");
        byte[] sent = Convert.FromBase64String(proof);

        // The secrets of a rotated token share their salt, so only the proof shows which one the client has.
        ScramCredential credential = Array.Find(_credentials, each => each.Accepts(each.RecoverClientKey(signed, sent))) ?? _credentials[0];
        return (ScramToken.Of(User, credential.RecoverClientKey(signed, sent)), $"v={Convert.ToBase64String(credential.Sign(signed))}");
    }

    /// <summary>
    /// An unknown user gets a constant salt that it cannot predict, so the exchange does not reveal which names exist.
    /// </summary>
    private static ScramCredential Decoy(ScramMechanism mechanism, string user, IReadOnlyList<TokenEntry> tokens)
    {
        byte[] salt =
            HMACSHA256.HashData(tokens is [var first, ..] ? first.Hash.Span : [], Encoding.UTF8.GetBytes($"{mechanism} {user}"));
        return ScramCredential.FromSaltedPassword(
            mechanism,
            ScramCredential.IterationsMin,
            salt.AsSpan(0, ScramCredential.SaltBytes),
            RandomNumberGenerator.GetBytes(mechanism == ScramMechanism.Sha256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes));
    }
}
