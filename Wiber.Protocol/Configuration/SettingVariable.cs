using System.Collections;
using Tomlyn.Syntax;
using Wiber.Client.Configuration;

namespace Wiber.Protocol.Configuration;

/// <summary>
/// An environment variable that sets a key of cluster.toml: <c>WIBER_TABLE__KEY</c>, or <c>WIBER_NODE__ID__KEY</c> for one node.
/// The
/// double underscore is the .NET convention, and cannot occur in the variables that Kubernetes defines for a service named wiber.
/// </summary>
/// <param name="Name">The name of the variable.</param>
/// <param name="Value">Its value.</param>
/// <param name="Table">The table, in lower case.</param>
/// <param name="Node">The node id in lower case, or null if the variable applies to all nodes or to another table.</param>
/// <param name="Key">The key, in lower case.</param>
internal sealed record SettingVariable(string Name, string Value, string Table, string? Node, string Key)
{
    public const string NodeTable = "node";

    private const string Prefix = "WIBER_";
    private const string Separator = "__";

    /// <summary>The message headers that a handler program receives, which may contain the separator.</summary>
    private const string HeaderPrefix = "WIBER_HEADER_";

    /// <summary>Returns the settings among the variables of this process.</summary>
    public static SettingVariable[] OfThisProcess() => Select(
        Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Select(entry => KeyValuePair.Create((string)entry.Key, (string?)entry.Value)));

    /// <summary>Returns the settings among some variables, ordered by name. An empty variable counts as not set.</summary>
    public static SettingVariable[] Select(IEnumerable<KeyValuePair<string, string?>> variables) =>
        [.. variables.Select(each => Parse(each.Key, each.Value)).OfType<SettingVariable>()
            .OrderBy(each => each.Name, StringComparer.Ordinal)];

    /// <summary>Determines whether the variables define a cluster, so that no file is needed.</summary>
    public static bool DefineCluster(IReadOnlyList<SettingVariable> variables) =>
        variables.Any(each => each is { Table: "cluster", Key: "name" }) && variables.Any(each => each.Node is not null);

    /// <summary>
    /// Determines whether the variable names a node. Shells allow no hyphen in a name, so an underscore matches one.
    /// </summary>
    public bool IsFor(string id) =>
        string.Equals(Node?.Replace('-', '_'), id.Replace('-', '_'), StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses the value as TOML. A value that is not valid TOML is returned as a string.</summary>
    public SyntaxNode ParseValue()
    {
        try
        {
            ConfigKey[] keys = [.. ConfigSyntax.Parse($"value = {Value}", Name).SelectMany(each => each)];
            return keys is [var only] ? only.Syntax : new StringValueSyntax(Value);
        }
        catch (ClusterConfigException)
        {
            return new StringValueSyntax(Value);
        }
    }

    private static SettingVariable? Parse(string name, string? value)
    {
        int first = name.IndexOf(Separator, StringComparison.Ordinal);
        if (string.IsNullOrEmpty(value) || first <= Prefix.Length
            || !name.StartsWith(Prefix, StringComparison.Ordinal) || name.StartsWith(HeaderPrefix, StringComparison.Ordinal)
            || !name[Prefix.Length..first].All(char.IsAsciiLetter))
        {
            return null;
        }

        string table = name[Prefix.Length..first].ToLowerInvariant();
        string rest = name[(first + Separator.Length)..].ToLowerInvariant();
        int last = table == NodeTable ? rest.LastIndexOf(Separator, StringComparison.Ordinal) : -1;
        return last < 0
            ? new SettingVariable(name, value, table, null, rest)
            : new SettingVariable(name, value, table, rest[..last], rest[(last + Separator.Length)..]);
    }
}
