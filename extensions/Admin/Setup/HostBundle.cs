using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Admin.Configuration;
using Wiber.Admin.Security;
using Wiber.Client.Configuration;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Security;
using Wiber.Protocol.Text;

namespace Wiber.Client.Setup;

/// <summary>
/// The contents of the files that one node needs, as a JSON document. It has the node's private key, but neither the CA key nor a
/// token. The paths of the files are those in its cluster.toml.
/// </summary>
internal sealed record HostBundle
{
    private const int FormatCurrent = 1;
    private const int FileBytesMax = 1 << 20;
    private const int BytesMax = 8 * FileBytesMax;

    public required int Format { get; init; }

    public required string Node { get; init; }

    /// <summary>The text of cluster.toml.</summary>
    public required string Config { get; init; }

    public required string Authority { get; init; }

    public required string Certificate { get; init; }

    public required string Key { get; init; }

    /// <summary>The token file, which has only hashes; null if the cluster has none.</summary>
    public string? Tokens { get; init; }

    public string? PeerSecret { get; init; }

    public static string FolderOf(ClusterConfig config) => Path.Combine(Path.GetDirectoryName(config.FilePath)!, "bundles");

    /// <summary>Issues a new key and certificate for a node, and writes its bundle.</summary>
    /// <exception cref="SetupException">The CA key is not here, or the configuration is not portable.</exception>
    public static WrittenBundle Write(ClusterConfig config, NodeConfig node, int days)
    {
        using CertificateMaker maker = CertificateIssuer.OpenAuthority(config);
        (string certificate, string key) = maker.IssueNode(config.Name, node.Id, CertificateIssuer.HostsOf(node), days);
        var bundle = new HostBundle
        {
            Format = FormatCurrent,
            Node = node.Id,
            Config = InputText.ReadFile(config.FilePath, ConfigSyntax.FileBytesMax),

            // Exported, not copied: a PEM file may also hold the CA key.
            Authority = TrustedAuthority.Load(config.Tls!.Authority).ExportPem(),
            Certificate = certificate,
            Key = key,
            Tokens = config.Security.Tokens is { } tokens ? InputText.ReadFile(tokens, FileBytesMax) : null,
            PeerSecret = config.Security.PeerSecret is { } secret ? InputText.ReadFile(secret, FileBytesMax) : null,
        };

        // Any other directory shows whether the paths are relative.
        _ = bundle.ListFiles(bundle.ParseConfig(Path.Combine(FolderOf(config), ClusterConfig.DefaultFileName)));
        string path = Path.Combine(FolderOf(config), $"{node.Id}.wiberbundle");
        Directory.CreateDirectory(FolderOf(config));
        DurableFile.Overwrite(path, JsonSerializer.SerializeToUtf8Bytes(bundle, BundleJsonContext.Default.HostBundle), isSecret: true);
        return new WrittenBundle(node.Id, node.Host, path);
    }

    /// <summary>Reads a bundle to install it. It can predate its cluster or a restore, so its own cluster id is replaced.</summary>
    /// <exception cref="SetupException">The file is not a bundle.</exception>
    public static HostBundle Read(string path)
    {
        HostBundle? bundle;
        try
        {
            bundle = JsonSerializer.Deserialize(InputText.ReadFile(path, BytesMax), BundleJsonContext.Default.HostBundle);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw SetupException.InvalidInput($"cannot read the bundle {path}: {error.Message}", error);
        }
        catch (JsonException)
        {
            // The parser's message may quote the key.
            bundle = null;
        }

        return bundle is not { Node: not null, Config: not null, Authority: not null, Certificate: not null, Key: not null }
            ? throw SetupException.InvalidInput($"{path} is not a complete bundle; copy it again, or write one with `wiber bundle`")
            : bundle.Format != FormatCurrent
                ? throw SetupException.InvalidInput(
                    $"{path} has format {bundle.Format}, but this release reads format {FormatCurrent}; update Wiber on this host")
                : bundle.WithAnyId(path);
    }

    /// <summary>Returns the configuration as it would be at a path.</summary>
    /// <exception cref="SetupException">It does not fit the bundle.</exception>
    public ClusterConfig ParseConfig(string path)
    {
        ClusterConfig config = ClusterConfigReader.Parse(Config, $"the cluster.toml in the bundle of {Node}", path);
        return config.Tls is not null && config.FindNode(Node) is not null
            ? config
            : throw SetupException.InvalidInput($"the cluster.toml in the bundle of {Node} lacks that node or the [tls] table");
    }

    /// <summary>Lists the files other than cluster.toml.</summary>
    /// <exception cref="SetupException">One of them is outside the directory of cluster.toml.</exception>
    public IReadOnlyList<(string Path, string Content, bool IsSecret)> ListFiles(ClusterConfig config)
    {
        (string certificate, string key) = config.CertificateFilesOf(config.FindNode(Node)!);
        List<(string Path, string Content, bool IsSecret)> files =
            [(config.Tls!.Authority, Authority, false), (certificate, Certificate, false), (key, Key, true)];
        if (config.Security.Tokens is { } tokens)
        {
            files.Add((tokens, Tokens ?? "", true));
        }

        if (config.Security.PeerSecret is { } secret)
        {
            files.Add((secret, PeerSecret ?? "", true));
        }

        string folder = Path.GetDirectoryName(config.FilePath)!.TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar;
        return files.Find(file => !file.Path.StartsWith(folder, StringComparison.Ordinal)).Path is { } outside
            ? throw SetupException.InvalidInput(
                $"a bundle cannot contain {outside}; in cluster.toml, specify it by a relative path inside that file's directory")
            : files;
    }

    /// <summary>Omits the secrets.</summary>
    public override string ToString() => $"bundle of {Node}";

    private HostBundle WithAnyId(string path)
    {
        _ = ParseConfig(path);
        return this with { Config = ClusterConfigEditor.WithClusterKey(Config, path, "id", ClusterConfig.AnyId) };
    }
}

/// <summary>Represents a bundle file.</summary>
/// <param name="Node">The ID of the node that it installs.</param>
/// <param name="Host">The host on which to install it.</param>
/// <param name="Path">The path of the file, which contains the node's private key.</param>
public sealed record WrittenBundle(string Node, string Host, string Path);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(HostBundle))]
internal sealed partial class BundleJsonContext : JsonSerializerContext;
