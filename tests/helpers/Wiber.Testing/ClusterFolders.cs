using Wiber.Admin.Security;
using Wiber.Client.Configuration;

namespace Wiber.Testing;

/// <summary>The files of a <see cref="TestCluster"/>, laid out as its <see cref="TestProfile"/> specifies.</summary>
/// <param name="root">The operator's folder. It holds the original cluster.toml, the CA key and all certificates.</param>
/// <param name="profile">Whether the nodes and the client get copies in folders of their own.</param>
internal sealed class ClusterFolders(string root, TestProfile profile)
{
    private const string Client = "client";

    /// <summary>The operator's cluster.toml. After a change, call <see cref="Distribute"/>.</summary>
    public string OriginalFile => Path.Combine(root, ClusterConfig.DefaultFileName);

    /// <summary>The file with the client's token; null if the cluster has no tokens.</summary>
    public string? ClientTokenFile { get; private set; }

    public ClusterConfig LoadForClient() => LoadFor(Client);

    public ClusterConfig LoadFor(string host) => ClusterConfig.Load(InFolderOf(host, OriginalFile));

    /// <summary>Signs the missing node certificates, and copies to each host the files that it needs.</summary>
    public void Distribute()
    {
        ClusterConfig original = ClusterConfig.Load(OriginalFile);
        if (original.Tls is { } tls)
        {
            using CertificateMaker maker = CertificateMaker.Open(Path.GetDirectoryName(tls.Authority)!, original.Name);
            foreach (NodeConfig node in original.Nodes)
            {
                maker.MakeNode(original.Name, node.Id, [node.Host], CertificateMaker.DaysDefault);
            }
        }

        if (profile == TestProfile.Local)
        {
            return;
        }

        Copy(Client, OriginalFile, original.Tls?.Authority);
        foreach (NodeConfig node in original.Nodes)
        {
            (string? certificate, string? key) = original.Tls is null ? default((string?, string?)) : original.CertificateFilesOf(node);
            Copy(node.Id, OriginalFile, original.Tls?.Authority, certificate, key, original.Security.Tokens, original.Security.PeerSecret);
        }
    }

    public void WriteClientToken(string? token)
    {
        if (token is null)
        {
            return;
        }

        ClientTokenFile = InFolderOf(Client, Path.Combine(root, "admin-token"));
        File.WriteAllText(ClientTokenFile, token);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(ClientTokenFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    public void Delete() => Directory.Delete(root, recursive: true);

    private string InFolderOf(string host, string file) =>
        profile == TestProfile.Local ? file : Path.Combine(root, "hosts", host, Path.GetRelativePath(root, file));

    private void Copy(string host, params string?[] files)
    {
        foreach (string file in files.OfType<string>())
        {
            // A running node must never read a partial file.
            string target = InFolderOf(host, file);
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, $"{target}.new");
            File.Move($"{target}.new", target, overwrite: true);
        }
    }
}
