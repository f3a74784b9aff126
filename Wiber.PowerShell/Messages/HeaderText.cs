using System.Collections;
using System.Collections.ObjectModel;
using System.Text.Encodings.Web;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Converts headers to and from CSV cells. Export-Csv writes the result of ToString, so the collections return JSON from it, in the
/// formats of the HTTP API's <c>headers</c> and <c>headerList</c>.
/// </summary>
internal static class HeaderText
{
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static string Write<T>(T headers) => JsonSerializer.Serialize(headers, Readable);

    /// <summary>Parses a HeaderList cell. Returns null if it is not a JSON array, such as a type name in an older file.</summary>
    /// <param name="cell">The cell.</param>
    /// <param name="table">The headers in the Headers cell of the same row, or null.</param>
    /// <exception cref="CommandException">The array is invalid, or only one of the two cells was edited.</exception>
    public static WiberHeader[]? ReadList(string cell, object? table)
    {
        if (!cell.StartsWith('['))
        {
            return null;
        }

        MessageHeader[] list;
        try
        {
            list = JsonSerializer.Deserialize<MessageHeader[]>(cell)!;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw CommandException.InvalidArgument(
                $"the HeaderList column is invalid: {error.Message}",
                "Use JSON such as [{\"name\":\"source\",\"value\":\"web\"}], or clear the column.",
                cell);
        }

        return table is IReadOnlyDictionary<string, string> texts && !texts.ToHashSet().SetEquals(MessageHeader.ToTexts(list))
            ? throw CommandException.InvalidArgument(
                $"the columns Headers and HeaderList differ: {Write(texts)} and {cell}; clear the one that is outdated",
                "To use only the Headers column, add Select-Object -ExcludeProperty HeaderList to the pipeline.",
                cell)
            : [.. list.Select(header => new WiberHeader(header))];
    }
}

/// <summary>The Headers property of a message.</summary>
internal sealed class HeaderTable(IEnumerable<KeyValuePair<string, string>> headers) : Dictionary<string, string>(headers)
{
    public override string ToString() => HeaderText.Write<Dictionary<string, string>>(this);
}

/// <summary>The HeaderList property of a message.</summary>
internal sealed class HeaderCollection : ReadOnlyCollection<WiberHeader>
{
    private readonly IReadOnlyList<MessageHeader> _headers;

    /// <param name="original">The message.</param>
    /// <param name="table">Its Headers property, which a script may have changed; null if it was never read.</param>
    public HeaderCollection(Message original, IDictionary? table)
        : base([])
    {
        Original = original;
        _headers = original.GetHeaders();
        if (table is not null && table.Count + _headers.Count > 0)
        {
            _headers = MessageEdits.ApplyHeaders(original, HeaderArgument.ReadTable(table));
        }

        foreach (MessageHeader header in _headers)
        {
            Items.Add(new WiberHeader(header));
        }
    }

    internal Message Original { get; }

    public override string ToString() => HeaderText.Write(_headers);
}
