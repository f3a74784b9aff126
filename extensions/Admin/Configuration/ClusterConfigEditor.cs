using System.ComponentModel;
using System.Text;
using Wiber.Client.Files;
using Wiber.Client.Text;
using Wiber.Client.Toml;

namespace Wiber.Client.Configuration;

/// <summary>
/// Adds and removes nodes in the text of a cluster.toml. Comments, blank lines, line endings and all other content are
/// preserved byte for byte.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClusterConfigEditor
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
        ArgumentNullException.ThrowIfNull(node);
        return Edit(path, lines =>
        {
            int last = NodeHeaders(lines, path)[^1];
            int place = EndOfTable(lines, last);
            string end = lines.NewLine;
            lines.EndLine(place - 1);
            lines.Insert(place, [end, .. ClusterConfigWriter.NodeLines(node).Select(line => line + end)]);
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
        return Edit(path, lines =>
        {
            int position = IndexOf(lines, path, id);
            int first = NodeHeaders(lines, path)[position];
            int end = EndOfTable(lines, first);
            bool isBlankBefore = first > 0 && lines.IsBlank(first - 1);
            bool isBlankAfter = end == lines.Count || lines.IsBlank(end);
            lines.Remove(isBlankBefore && isBlankAfter ? first - 1 : first, end);
        });
    }

    /// <summary>Appends a <c>[tls]</c> table to the file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="authority">The path of the CA certificate, absolute or relative to the file.</param>
    /// <returns>The edit, which can be undone.</returns>
    /// <exception cref="ClusterConfigException">
    /// The file cannot be read or written, is invalid, or already has this table. The file is unchanged.
    /// </exception>
    public static ClusterConfigEdit AddTls(string path, string authority)
    {
        return Edit(path, lines =>
        {
            string end = lines.NewLine;
            lines.EndLine(lines.Count - 1);
            lines.Insert(lines.Count, [end, $"[tls]{end}", $"ca = {TomlText.String(authority)}{end}"]);
        });
    }

    /// <summary>Changes the host of a node.</summary>
    internal static ClusterConfigEdit SetHost(string path, string id, string host) => Edit(path, lines =>
    {
        int position = IndexOf(lines, path, id);
        _ = NodeHeaders(lines, path);
        TomlDocument.Parse(lines.ToString(), path).TryGet("node", out TomlEntry? nodes);
        SetString(lines, (TomlTable)((TomlArray)nodes!.Value)[position], "host", host);
    });

    /// <summary>Records the id of the cluster.</summary>
    internal static void SetId(string path, string id) => Edit(path, lines => SetClusterKey(lines, path, "id", id));

    /// <summary>Returns the text of a valid cluster.toml with another value for a key of <c>[cluster]</c>.</summary>
    internal static string WithClusterKey(string text, string path, string key, string value)
    {
        var lines = new TextLines(text);
        SetClusterKey(lines, path, key, value);
        return lines.ToString();
    }

    /// <summary>Returns the text of a valid cluster.toml with another data directory.</summary>
    internal static string WithDataDirectory(string text, string path, string dataDirectory) => WithClusterKey(text, path, "data", dataDirectory);

    private static void SetClusterKey(TextLines lines, string path, string key, string value)
    {
        TomlDocument.Parse(lines.ToString(), path).TryGet("cluster", out TomlEntry? cluster);
        SetString(lines, (TomlTable)cluster!.Value, key, value);
    }

    /// <summary>Replaces the line of a key, or inserts one after the table's header. The caller validates the result.</summary>
    private static void SetString(TextLines lines, TomlTable table, string key, string value)
    {
        int place = table.Position.Line;
        if (table.TryGet(key, out TomlEntry? entry))
        {
            place = entry.KeyPosition.Line - 1;
            lines.Remove(place, place + 1);
        }

        lines.Insert(place, [$"{key} = {TomlText.String(value)}{lines.NewLine}"]);
    }

    private static ClusterConfigEdit Edit(string path, Action<TextLines> change)
    {
        // Also tells every fault that the file has already, with its line.
        ClusterConfig.Load(path);
        try
        {
            byte[] before = File.ReadAllBytes(path);
            Encoding encoding = InputText.FindEncoding(before);
            var lines = new TextLines(InputText.Decode(before));
            change(lines);
            string text = lines.ToString();
            ClusterConfigReader.Parse(text, path, path);
            var edit = new ClusterConfigEdit(path, before, [.. encoding.Preamble, .. encoding.GetBytes(text)]);
            edit.Apply();
            return edit;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new ClusterConfigException(path, null, null, $"cannot update the file: {error.Message}", error);
        }
    }

    private static int IndexOf(TextLines lines, string path, string id)
    {
        IReadOnlyList<NodeConfig> nodes = ClusterConfigReader.Parse(lines.ToString(), path, path).Nodes;
        int position = nodes.TakeWhile(node => node.Id != id).Count();
        return position < nodes.Count
            ? position
            : throw new ClusterConfigException(path, null, "node", $"the file contains no node \"{id}\"");
    }

    /// <summary>The line numbers, from 0, of the <c>[[node]]</c> headers.</summary>
    private static int[] NodeHeaders(TextLines lines, string path)
    {
        TomlTable document = TomlDocument.Parse(lines.ToString(), path);
        return document.TryGet("node", out TomlEntry? entry) && entry.Value is TomlArray { IsArrayOfTables: true } nodes
            ? [.. nodes.Select(node => node.Position.Line - 1)]
            : throw new ClusterConfigException(
                path, entry?.KeyPosition.Line, "node",
                    "the nodes are not written as [[node]] tables, so the file cannot be updated automatically; edit it by hand");
    }

    /// <summary>
    /// The line behind a table's last value. Blank lines and comments behind it are not taken as the table's: a comment stands in
    /// front of what it is about.
    /// </summary>
    private static int EndOfTable(TextLines lines, int header)
    {
        TomlTable document = TomlDocument.Parse(lines.ToString(), "");
        int end = TablesOf(document)
            .Select(table => table.Position.Line - 1)
            .Where(line => line > header)
            .DefaultIfEmpty(lines.Count)
            .Min();
        while (lines.IsBlank(end - 1) || lines.IsComment(end - 1))
        {
            end--;
        }

        return end;
    }

    /// <summary>All tables that have headers; cluster.toml knows none within another.</summary>
    private static IEnumerable<TomlTable> TablesOf(TomlTable document) => document.Entries.SelectMany(entry => entry.Value switch
    {
        TomlTable table => [table],
        TomlArray array => array.OfType<TomlTable>(),
        _ => [],
    });
}

/// <summary>Represents an applied edit of a cluster.toml that can be undone.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClusterConfigEdit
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

/// <summary>Locates settings in a cluster.toml, to report errors that appear only when a setting is used.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClusterConfigLines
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
            TomlTable document = TomlDocument.Parse(InputText.ReadFile(path, TomlDocument.SizeBytesMax), path);
            return document.TryGet("node", out TomlEntry? nodes)
                && nodes.Value is TomlArray array
                && node < array.Count
                && array[node] is TomlTable table
                && table.TryGet(key, out TomlEntry? entry)
                    ? entry.KeyPosition.Line
                    : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or TomlException)
        {
            return null;
        }
    }
}

/// <summary>A text as its lines, each with its own line end, so that nothing but the lines touched ever changes.</summary>
internal sealed class TextLines
{
    private readonly List<string> _lines = [];

    public TextLines(string text)
    {
        int start = 0;
        while (start < text.Length)
        {
            int end = text.IndexOf('\n', start) + 1;
            end = end == 0 ? text.Length : end;
            _lines.Add(text[start..end]);
            start = end;
        }
    }

    public int Count => _lines.Count;

    /// <summary>The line end that the text uses, by its first line.</summary>
    public string NewLine => _lines.Count > 0 && _lines[0].EndsWith("\r\n", StringComparison.Ordinal) ? "\r\n" : "\n";

    public bool IsBlank(int line) => string.IsNullOrWhiteSpace(_lines[line]);

    public bool IsComment(int line) => _lines[line].AsSpan().TrimStart().StartsWith("#");

    /// <summary>Gives a line its line end, which the last one of a text may lack.</summary>
    public void EndLine(int line)
    {
        if (!_lines[line].EndsWith('\n'))
        {
            _lines[line] += NewLine;
        }
    }

    public void Insert(int place, IEnumerable<string> lines) => _lines.InsertRange(place, lines);

    public void Remove(int first, int end) => _lines.RemoveRange(first, end - first);

    public override string ToString() => string.Concat(_lines);
}
