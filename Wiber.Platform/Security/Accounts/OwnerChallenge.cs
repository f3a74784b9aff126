using System.Net;
using System.Security.Cryptography;
using System.Text;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;
using Wiber.Protocol.Security;

namespace Wiber.Platform.Security.Accounts;

/// <summary>The node's side of an <see cref="OwnerProof"/>, for one connection that the <see cref="AccountRule"/> has rejected.</summary>
internal sealed class OwnerChallenge(string folder, IPEndPoint client, IPEndPoint server)
{
    /// <summary>A process accepts only the secret that it has created, so a copy of the file is worthless after a restart.</summary>
    private static readonly Dictionary<string, string> SecretsByFolder = [];

    private byte[]? _expected;

    public bool IsMet { get; private set; }

    /// <summary>Takes the value of <see cref="OwnerProof.Header"/> in a request, and returns its value in the response.</summary>
    public string Respond(string? request)
    {
        if (request == OwnerProof.ChallengeRequest && FindOrCreateSecret() is { } secret)
        {
            string nonce = RandomNumberGenerator.GetHexString(32);
            _expected = Encoding.ASCII.GetBytes(OwnerProof.Compute(secret, nonce, client, server));
            return $"{nonce} {Uri.EscapeDataString(folder)}";
        }

        IsMet |= _expected is not null && CryptographicOperations.FixedTimeEquals(_expected, Encoding.ASCII.GetBytes(request ?? ""));
        return OwnerProof.Required;
    }

    /// <summary>Replaces a secret whose file was deleted, changed or opened to others. Returns null if the folder cannot keep one.</summary>
    private string? FindOrCreateSecret()
    {
        string path = Path.Combine(folder, OwnerProof.FileName);
        lock (SecretsByFolder)
        {
            try
            {
                if (SecretsByFolder.TryGetValue(folder, out string? secret) && OwnerProof.ReadSecret(folder) == secret && !IsExposed(path))
                {
                    return secret;
                }

                secret = OwnerProof.CreateSecret();
                SharedFile.Delete(path);
                using (FileStream file = OperatingSystem.IsWindows() ? WindowsAcl.CreateForFolderOwners(path) : DurableFile.CreateSecret(path))
                {
                    file.Write(Encoding.ASCII.GetBytes(secret));
                }

                return IsExposed(path) ? null : SecretsByFolder[folder] = secret;
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException or NotSupportedException)
            {
                return null;
            }
        }
    }

    /// <summary>
    /// Whether the secret would give a reader the right to write. A file system without modes, such as a Windows drive in WSL, can let
    /// every account write every file, and the secret adds nothing to that.
    /// </summary>
    private static bool IsExposed(string path)
    {
        UnixFileMode mode = OperatingSystem.IsWindows() ? UnixFileMode.None : File.GetUnixFileMode(path);
        return (mode.HasFlag(UnixFileMode.GroupRead) && !mode.HasFlag(UnixFileMode.GroupWrite))
            || (mode.HasFlag(UnixFileMode.OtherRead) && !mode.HasFlag(UnixFileMode.OtherWrite));
    }
}
