using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Wiber.Protocol.Files;
using Wiber.Protocol.Transport;

namespace Wiber.Protocol.Security;

/// <summary>
/// Proves to a local node that this process can read the secret in the node's data folder. The node names the folder and a nonce, and
/// gets an HMAC of the nonce and both ends of the connection. Another program that listens on the port can neither replay nor relay it.
/// </summary>
internal static class OwnerProof
{
    /// <summary>Carries every step: <see cref="Required"/>, <see cref="ChallengeRequest"/>, the challenge, and the proof.</summary>
    public const string Header = "Wiber-Owner";

    public const string Required = "required";
    public const string ChallengeRequest = "challenge";
    public const string FileName = "owner.secret";

    private const string Prefix = "wiber-owner-";
    private const int RandomChars = 64;

    public static string CreateSecret() => Prefix + RandomNumberGenerator.GetHexString(RandomChars);

    public static string Compute(string secret, string nonce, IPEndPoint client, IPEndPoint server) => Convert.ToHexString(
        HMACSHA256.HashData(Encoding.ASCII.GetBytes(secret), Encoding.ASCII.GetBytes($"{Unmap(client)} {Unmap(server)} {nonce}")));

    /// <summary>Whether both ends are on this machine. A local client can bind to one of its addresses and connect to another.</summary>
    public static bool IsLocal(IPEndPoint client, IPEndPoint server)
    {
        (IPAddress from, IPAddress to) = (Unmap(client).Address, Unmap(server).Address);
        return IPAddress.IsLoopback(from) || IPAddress.IsLoopback(to) || from.Equals(to);
    }

    /// <summary>A dual-mode socket reports the IPv4 addresses of a connection as IPv6 addresses.</summary>
    public static IPEndPoint Unmap(IPEndPoint endPoint) =>
        endPoint.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(endPoint.Address.MapToIPv4(), endPoint.Port) : endPoint;

    /// <summary>Answers the challenge on a new connection. Without a proof the connection stays open, so that its request gets the rejection.</summary>
    public static async Task SendAsync(Stream connection, Socket socket, CancellationToken cancellationToken)
    {
        if (socket is not { LocalEndPoint: IPEndPoint client, RemoteEndPoint: IPEndPoint server } || !IsLocal(client, server))
        {
            return;
        }

        string response = await HeadRequest.SendAsync(connection, Header, ChallengeRequest, cancellationToken).ConfigureAwait(false);
        string? challenge = response.Split("\r\n").FirstOrDefault(line => line.StartsWith($"{Header}:", StringComparison.Ordinal));
        if (challenge?.Split(' ') is [_, string nonce, string folder] && ReadSecret(Uri.UnescapeDataString(folder)) is { } secret)
        {
            await HeadRequest.SendAsync(connection, Header, Compute(secret, nonce, client, server), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the secret of a folder, or null. Any listener can name the folder, so no other file may serve as a key.</summary>
    public static string? ReadSecret(string folder)
    {
        // Windows would log in to the host of a UNC path.
        if (!Path.IsPathFullyQualified(folder) || (OperatingSystem.IsWindows() && !char.IsAsciiLetter(folder[0])))
        {
            return null;
        }

        try
        {
            // A pipe or a device has no length, and could block.
            var file = new FileInfo(Path.Combine(folder, FileName));
            byte[] bytes = new byte[Prefix.Length + RandomChars];
            if (file.LinkTarget is not null || file.Length != bytes.Length)
            {
                return null;
            }

            using FileStream content = SharedFile.OpenRead(file.FullName);
            content.ReadExactly(bytes);
            string secret = Encoding.ASCII.GetString(bytes);
            return secret.StartsWith(Prefix, StringComparison.Ordinal) ? secret : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }
}
