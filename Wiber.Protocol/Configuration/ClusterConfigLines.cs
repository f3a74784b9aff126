using Wiber.Client.Configuration;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Configuration;

/// <summary>Locates settings in a cluster.toml, to report errors that appear only when a setting is used.</summary>
internal static class ClusterConfigLines
{
    /// <summary>
    /// Returns the one-based line number of a node's key, or null if the file cannot be read or does not set the key.
    /// </summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="node">The zero-based index of the node in the file.</param>
    /// <param name="key">The key, such as <c>port</c>.</param>
    public static int? Find(string path, int node, string key)
    {
        try
        {
            ILookup<string, ConfigKey> document = ConfigSyntax.Parse(InputText.ReadFile(path, ConfigSyntax.FileBytesMax), path);
            return document[SettingVariable.NodeTable].SelectMany(each => each.Elements).ElementAtOrDefault(node)?.Find(key)?.Line;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ClusterConfigException)
        {
            return null;
        }
    }
}
