using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;
using Wiber.Client.Configuration;

namespace Wiber.Protocol.Configuration;

/// <summary>Parses cluster.toml with Tomlyn, and adds the line and the setting to its syntax errors.</summary>
internal static class ConfigSyntax
{
    public const int FileBytesMax = 1 << 20;

    private const string QuotesHint = """; a string needs quotes, as in "text" or 'C:\data', and true and false are lowercase""";

    /// <summary>Returns the top-level keys and tables of a document. <see cref="ConfigSection"/> rejects duplicates.</summary>
    /// <exception cref="ClusterConfigException">The document has a syntax error.</exception>
    public static ILookup<string, ConfigKey> Parse(string toml, string sourceName)
    {
        DocumentSyntax document;
        try
        {
            // Tomlyn throws if a document ends with a backslash. Its validation misses some duplicates, which would lose a value.
            document = SyntaxParser.Parse(toml + "\n", sourceName, validate: false);
        }
        catch (TomlException error)
        {
            throw new ClusterConfigException(sourceName, FindTooDeepLine(toml), null, "invalid TOML: nested too deeply", error);
        }

        // The lexer's errors follow the parser's, and errors past the end of the file have the offset 0.
        DiagnosticMessage? first = document.Diagnostics
            .Where((each, i) => (i == 0 || each.Span.Offset > 0) && !IsAboutReplacementCharacter(each, toml))
            .MinBy(each => each.Span.Offset);
        if (first is not null)
        {
            throw Describe(first, document, sourceName, isAtEnd: first.Span.Offset >= toml.Length);
        }

        return document.KeyValues.Select(ConfigKey.Of).Concat(document.Tables.Select(ConfigKey.Of)).ToLookup(key => key.Name);
    }

    /// <summary>Tomlyn rejects U+FFFD, which is valid TOML, and remains in a comment that was once saved in the wrong code page.</summary>
    private static bool IsAboutReplacementCharacter(DiagnosticMessage error, string toml) =>
        toml.ElementAtOrDefault(error.Span.Offset) == '\uFFFD' && error.Message.Contains("surrogate", StringComparison.Ordinal);

    private static ClusterConfigException Describe(DiagnosticMessage error, DocumentSyntax document, string sourceName, bool isAtEnd)
    {
        TextPosition position = error.Span.Start;
        string detail = $"invalid TOML: {error.Message}";
        TableSyntaxBase? table = document.Tables.LastOrDefault(each => each.Span.Offset <= position.Offset);
        KeyValueSyntax? pair = (table?.Items ?? document.KeyValues).LastOrDefault(each => each.Span.Offset <= position.Offset);
        if (pair is null || (!isAtEnd && position.Line > pair.Span.End.Line))
        {
            return new ClusterConfigException(sourceName, position.Line + 1, null, detail);
        }

        // A value that is never closed causes an error at the end of the file, but the line to correct is its first.
        int line = 1 + (isAtEnd ? pair.Span.Start.Line : position.Line);
        string prefix = table is null ? "" : $"{ConfigKey.Of(table).Name}.";
        string key = prefix + string.Join('.', ConfigKey.Of(pair).Parts);
        return new ClusterConfigException(sourceName, line, key, pair.EqualToken is null ? detail : detail + QuotesHint);
    }

    /// <summary>Only the streaming parser reports where the depth limit is exceeded.</summary>
    private static int? FindTooDeepLine(string toml)
    {
        try
        {
            TomlParser parser = TomlParser.Create(toml + "\n");
            while (parser.MoveNext())
            {
            }

            return null;
        }
        catch (TomlException error)
        {
            return error.Span?.Start.Line + 1;
        }
    }
}
