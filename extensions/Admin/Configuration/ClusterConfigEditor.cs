using Tomlyn.Syntax;
using Wiber.Client.Configuration;
using Wiber.Platform.Files;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Configuration;

/// <summary>
/// Adds and removes nodes in the text of a cluster.toml. Comments, blank lines, line endings and all other content are
/// preserved byte for byte.
/// </summary>
internal static class ClusterConfigEditor
{
    /// <summary>Appends a <c>[[node]]</c> table after the last one.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="node">The node. Its peer port is written only if it differs from the default.</param>
    /// <returns>The edit, which can be undone.</returns>
    /// <exception cref="ClusterConfigException">
    /// The file cannot be read or written, is invalid, or would be invalid with this node. The file is unchanged.
    /// </exception>
    public static ClusterConfigEdit AddNode(string path, NodeConfig node)
    {
        return Edit(path, text =>
        {
            ConfigKey last = ConfigSyntax.Parse(text, path)[SettingVariable.NodeTable].Last();
            return InsertLines(text, EndOfNode(text, path, last), ClusterConfigWriter.FormatNode(node));
        });
    }

    /// <summary>Removes a node's <c>[[node]]</c> table, and the preceding blank line if another blank line follows.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="id">The node ID.</param>
    /// <returns>The edit, which can be undone.</returns>
    /// <exception cref="ClusterConfigException">
    /// The file cannot be read or written, is invalid, does not contain the node, or contains no other node. The file is
    /// unchanged.
    /// </exception>
    public static ClusterConfigEdit RemoveNode(string path, string id)
    {
        return Edit(path, text =>
        {
            ConfigKey node = FindNode(text, path, id);
            int start = StartOfLine(text, node.Syntax.Span.Offset);
            int end = EndOfNode(text, path, node);
            int previous = StartOfLine(text, Math.Max(0, start - 1));
            bool isBlankBefore = string.IsNullOrWhiteSpace(text[previous..start]);
            bool isBlankAfter = string.IsNullOrWhiteSpace(text[end..EndOfLine(text, end)]);
            return text[..(isBlankBefore && isBlankAfter ? previous : start)] + text[end..];
        });
    }

    /// <summary>Appends a <c>[tls]</c> table to the file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="authority">The path of the CA certificate, absolute or relative to the file.</param>
    /// <returns>The edit, which can be undone.</returns>
    /// <exception cref="ClusterConfigException">
    /// The file cannot be read or written, is invalid, or already has this table. The file is unchanged.
    /// </exception>
    public static ClusterConfigEdit AddTls(string path, string authority) =>
        Edit(path, text => InsertLines(text, text.Length, ClusterConfigWriter.FormatTable("[tls]", ("ca", authority))));

    /// <summary>Changes the host of a node.</summary>
    internal static ClusterConfigEdit SetHost(string path, string id, string host) =>
        Edit(path, text => ReplaceValue(text, FindNode(text, path, id).Find("host")!, host));

    /// <summary>Records the id of the cluster.</summary>
    internal static void SetId(string path, string id) => Edit(path, text => WithClusterKey(text, path, "id", id));

    /// <summary>Returns the text of a valid cluster.toml with another value for a key of <c>[cluster]</c>.</summary>
    internal static string WithClusterKey(string text, string path, string key, string value) => WithKey(text, path, "cluster", key, value);

    /// <summary>Sets the timers of <c>[raft]</c>.</summary>
    internal static void SetRaft(string path, RaftOptions raft) => Edit(path, text =>
    {
        text = WithKey(text, path, "raft", "quorum_check_ms", raft.QuorumCheckMs ?? raft.ElectionTimeoutMsMin);
        text = WithKey(text, path, "raft", "heartbeat_ms", raft.HeartbeatMs);
        return WithKey(text, path, "raft", "election_timeout_ms", new[] { raft.ElectionTimeoutMsMin, raft.ElectionTimeoutMsMax });
    });

    /// <summary>Returns the text of a valid cluster.toml with another data directory.</summary>
    internal static string WithDataDirectory(string text, string path, string dataDirectory) => WithClusterKey(text, path, "data", dataDirectory);

    private static string WithKey(string text, string path, string name, string key, object value)
    {
        ConfigKey[] table = [.. ConfigSyntax.Parse(text, path)[name]];
        if (table.Length == 0)
        {
            return InsertLines(text, text.Length, ClusterConfigWriter.FormatTable($"[{name}]", (key, value)));
        }

        if (table.Select(each => each.Find(key)).FirstOrDefault(each => each is not null) is { } existing)
        {
            return ReplaceValue(text, existing, value);
        }

        string setting = ClusterConfigWriter.FormatSetting(key, value);
        SourceSpan span = table[0].Syntax.Span;
        return table[0].Value switch
        {
            TableSyntax => InsertLines(text, EndOfLine(text, span.Offset), setting),
            InlineTableSyntax => text.Insert(span.Offset + 1, $" {setting.TrimEnd()},"),
            _ => InsertLines(text, EndOfLine(text, span.End.Offset), $"{name}.{setting}"),
        };
    }

    private static ClusterConfigEdit Edit(string path, Func<string, string> change)
    {
        // Also tells every fault that the file has already, with its line.
        ClusterConfig.Load(path);
        try
        {
            byte[] before = File.ReadAllBytes(path);
            string text = change(InputText.Decode(before));
            ClusterConfigReader.Parse(text, path, path);
            var edit = new ClusterConfigEdit(path, before, InputText.EncodeLike(text, before));
            edit.Apply();
            return edit;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new ClusterConfigException(path, null, null, $"cannot update the file: {error.Message}", error);
        }
    }

    private static ConfigKey FindNode(string text, string path, string id) =>
        ConfigSyntax.Parse(text, path)[SettingVariable.NodeTable].SelectMany(each => each.Elements).FirstOrDefault(each => each.FindString("id") == id)
        ?? throw new ClusterConfigException(path, null, "node", $"the file contains no node \"{id}\"");

    /// <summary>The offset after the line of a node's last value. Later comments describe what follows them.</summary>
    private static int EndOfNode(string text, string path, ConfigKey node) => node.Value is TableArraySyntax
        ? EndOfLine(text, node.Children.Last().Syntax.Span.End.Offset)
        : throw new ClusterConfigException(
            path, node.Line, "node", "the nodes are not written as [[node]] tables, so the file cannot be updated automatically; edit it by hand");

    private static string ReplaceValue(string text, ConfigKey key, object value) =>
        text.Remove(key.Syntax.Span.Offset, key.Syntax.Span.Length).Insert(key.Syntax.Span.Offset, ClusterConfigWriter.ToSyntax(value).ToString());

    /// <summary>Inserts at the end of a line, with the file's line endings. The last line of a file may lack its own.</summary>
    private static string InsertLines(string text, int offset, string lines)
    {
        string newLine = text.Contains("\r\n", StringComparison.Ordinal) ? "\r\n" : "\n";
        string missing = text[offset - 1] == '\n' ? "" : newLine;
        return text.Insert(offset, missing + lines.Replace("\n", newLine, StringComparison.Ordinal));
    }

    private static int StartOfLine(string text, int offset) => text.AsSpan(0, offset).LastIndexOf('\n') + 1;

    private static int EndOfLine(string text, int offset) => text.IndexOf('\n', offset) is >= 0 and var end ? end + 1 : text.Length;
}

/// <summary>Represents an applied edit of a cluster.toml that can be undone.</summary>
internal sealed class ClusterConfigEdit
{
    private readonly string _path;
    private readonly byte[] _before;
    private readonly byte[] _after;

    internal ClusterConfigEdit(string path, byte[] before, byte[] after)
    {
        _path = path;
        _before = before;
        _after = after;
    }

    /// <summary>Restores the previous contents, unless the file has been modified since the edit.</summary>
    /// <returns>False if the file has been modified, in which case it is left unchanged.</returns>
    /// <exception cref="IOException">The file cannot be read or written.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to write the file.</exception>
    public bool TryUndo()
    {
        if (!File.ReadAllBytes(_path).AsSpan().SequenceEqual(_after))
        {
            return false;
        }

        DurableFile.Replace(_path, _before);
        return true;
    }

    internal void Apply() => DurableFile.Replace(_path, _after);
}
