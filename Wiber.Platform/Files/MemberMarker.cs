using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Platform.Files;

/// <summary>
/// A host's record that its node has been a cluster member. It is outside the data folder, because a folder that is lost, or whose disk
/// is not mounted, looks like that of a new node.
/// </summary>
internal interface IMemberMarker
{
    public bool Exists { get; }

    /// <summary>Returns the peer address of each member that was last saved. Markers up to release 0.7.0 have none.</summary>
    public IReadOnlyDictionary<string, Uri> ReadMembers();

    /// <summary>Returns the other members. A cloned host has none: its node has another address, and they are the original cluster.</summary>
    public IEnumerable<(string Name, Uri Address)> ReadPeers(NodeConfig? node) =>
        ReadMembers() is var members && node is not null && members.GetValueOrDefault(node.Id) == node.PeerUri
            ? members.Where(member => member.Key != node.Id).Select(member => (member.Key, member.Value))
            : [];

    public void Save(IReadOnlyDictionary<string, Uri> members);
}

/// <summary>Stores the marker as a copy of the node's identity file, followed by a line for each member.</summary>
/// <param name="folder">The folder of the markers, which several nodes and clusters can share.</param>
/// <param name="dataDirectory">The node's data folder.</param>
internal sealed class MemberMarker(string folder, string dataDirectory) : IMemberMarker
{
    /// <summary>The environment variable that specifies the folder.</summary>
    public const string Variable = "WIBER_MARKER_DIR";

    /// <summary>Names the data folder of a service, which keeps that folder even if cluster.toml is edited.</summary>
    private const string DataVariable = "WIBER_MARKER_DATA";

    private const string MemberKey = "member";

    private readonly string _path = Path.Combine(
        folder, $"{Path.GetFileName(dataDirectory)}-{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(dataDirectory)), 0, 8)}");

    /// <summary>Every account can create a folder in ProgramData, so this also works for a service whose account was changed.</summary>
    public static string WindowsFolder =>
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData), "WiberMarkers");

    public bool Exists => File.Exists(_path);

    /// <summary>Whether the data folder is the one with which the node was last a member.</summary>
    public bool MatchesData =>
        Exists && File.Exists(IdentityPath) && SharedFile.ReadAllBytes(_path).AsSpan().StartsWith(SharedFile.ReadAllBytes(IdentityPath));

    private string IdentityPath => NodeFiles.Identity(dataDirectory);

    public static MemberMarker? Find(ClusterConfig config, NodeConfig node) =>
        FindFolder(config, node) is { } folder ? new MemberMarker(folder, Environment.GetEnvironmentVariable(DataVariable) ?? node.DataDirectory) : null;

    /// <summary>
    /// Returns the folder that this process uses for the node, or null for a cluster that runs entirely from one cluster.toml. That is a
    /// developer's cluster, where deleting the data is the way to start again.
    /// </summary>
    public static string? FindFolder(ClusterConfig config, NodeConfig node)
    {
        NodeConfig[] others = [.. config.Nodes.Where(each => each.Id != node.Id)];
        bool isFromBundle = config.Tls is not null && !AuthorityFiles.HasKey(config) && others.All(LocalCluster.IsInstalledElsewhere);
        return Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } folder ? folder
            : isFromBundle || others.Any(each => each.Host != node.Host && !each.ClientUri.IsLoopback)
                ? Path.Combine(Path.GetDirectoryName(config.FilePath) ?? "", "wiber-markers")
            : null;
    }

    /// <summary>Makes <see cref="Find"/> return this marker in a child process.</summary>
    public void PassTo(ProcessStartInfo start) => (start.Environment[Variable], start.Environment[DataVariable]) = (folder, dataDirectory);

    public IReadOnlyDictionary<string, Uri> ReadMembers()
    {
        var members = new Dictionary<string, Uri>();
        try
        {
            foreach (string line in SharedFile.ReadAllText(_path).Split('\n'))
            {
                if (line.Split(' ') is [MemberKey, var name, var text] && Uri.TryCreate(text, UriKind.Absolute, out Uri? address))
                {
                    members[name] = address;
                }
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // An operator can delete the marker at any time, and one that is unreadable still prevents a bootstrap.
        }

        return members;
    }

    public void Save(IReadOnlyDictionary<string, Uri> members)
    {
        string lines = string.Concat(members.Select(member => $"{MemberKey} {member.Key} {member.Value}\n"));
        byte[] content = [.. SharedFile.ReadAllBytes(IdentityPath), .. Encoding.UTF8.GetBytes(lines)];
        if (!Exists || !SharedFile.ReadAllBytes(_path).SequenceEqual(content))
        {
            Directory.CreateDirectory(folder);
            DurableFile.Replace(_path, content);
        }
    }

    public void Delete()
    {
        if (Exists)
        {
            File.Delete(_path);
        }
    }
}
