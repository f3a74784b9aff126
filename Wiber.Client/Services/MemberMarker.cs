using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Files;
using Wiber.Client.Processes;

namespace Wiber.Client.Services;

/// <summary>
/// Records that a service has been a cluster member, as a copy of its identity file. It is outside the data folder, because a folder
/// whose disk is not mounted looks like that of a new node.
/// </summary>
/// <param name="folder">The folder of the markers, which several nodes and clusters can share.</param>
/// <param name="dataDirectory">The node's data folder.</param>
internal sealed class MemberMarker(string folder, string dataDirectory)
{
    /// <summary>The environment variable that specifies the folder. A node without it keeps no marker.</summary>
    public const string Variable = "WIBER_MARKER_DIR";

    private readonly string _path = Path.Combine(
        folder, $"{Path.GetFileName(dataDirectory)}-{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(dataDirectory)), 0, 8)}");

    /// <summary>Every account can create a folder in ProgramData, so this also works for a service whose account was changed.</summary>
    public static string WindowsFolder =>
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData), "WiberMarkers");

    public bool Exists => File.Exists(_path);

    /// <summary>Whether the data folder is the one with which the node was last a member.</summary>
    public bool MatchesData =>
        Exists && File.Exists(IdentityPath) && File.ReadAllBytes(_path).SequenceEqual(SharedFile.ReadAllBytes(IdentityPath));

    private string IdentityPath => NodeFiles.Identity(dataDirectory);

    public static MemberMarker? FromEnvironment(string dataDirectory) =>
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } folder ? new MemberMarker(folder, dataDirectory) : null;

    public void Save()
    {
        Directory.CreateDirectory(folder);
        DurableFile.Replace(_path, SharedFile.ReadAllBytes(IdentityPath));
    }

    public void Delete()
    {
        if (Exists)
        {
            File.Delete(_path);
        }
    }
}
