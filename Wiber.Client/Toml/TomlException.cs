using System.ComponentModel;

namespace Wiber.Client.Toml;

/// <summary>
/// The exception that is thrown when a document is not valid TOML. The message is one line: <c>source:line:column: [key:
/// ]detail</c>.
/// </summary>
[Obsolete(Obsoletion.Message, DiagnosticId = Obsoletion.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TomlException : Exception
{
    /// <summary>Initializes a new instance that describes an error at a position in a document.</summary>
    /// <param name="sourceName">The name of the document, usually its path as the user specified it.</param>
    /// <param name="position">The position of the error.</param>
    /// <param name="key">The full key whose value was being parsed, or null.</param>
    /// <param name="detail">The description of the error.</param>
    public TomlException(string sourceName, TomlPosition position, string? key, string detail)
        : base(TomlText.OneLine($"{sourceName}:{position.Line}:{position.Column}: {(key is null ? "" : key + ": ")}{detail}"))
    {
        SourceName = sourceName;
        Position = position;
        Key = key;
        Detail = detail;
    }

    /// <summary>Gets the name of the document.</summary>
    public string SourceName { get; }

    /// <summary>Gets the position of the error.</summary>
    public TomlPosition Position { get; }

    /// <summary>Gets the one-based line number of the error.</summary>
    public int Line => Position.Line;

    /// <summary>Gets the one-based column of the error, in Unicode code points.</summary>
    public int Column => Position.Column;

    /// <summary>Gets the full key whose value was being parsed, such as <c>node.port</c>, or null outside a value.</summary>
    public string? Key { get; }

    /// <summary>Gets the description of the error, without its position.</summary>
    public string Detail { get; }
}
