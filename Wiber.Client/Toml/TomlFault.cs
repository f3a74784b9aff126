using System.Text;
using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;

namespace Wiber.Client.Toml;

/// <summary>What is wrong with a document, in words for the person who wrote it.</summary>
/// <param name="Position">Where it is.</param>
/// <param name="Key">The full key whose value is wrong, or null.</param>
/// <param name="Detail">What it is.</param>
internal sealed record TomlFault(TomlPosition Position, string? Key, string Detail)
{
    private const char Unreadable = '\uFFFD';
    private const string Surrogate = "surrogate";
    private const string CarriageReturn = "this line ends with a lone CR; save the file with LF or CRLF line endings";
    private const string TypographicQuotes = "“”„‟‘’‚‛«»";

    private static readonly string[] OpenStrings = ["Invalid newline in", "Invalid End-Of-File"];

    /// <summary>What Tomlyn says, by a part of it, and what a user is told; {0} is what stands at the place.</summary>
    private static readonly (string Part, string Words)[] Sentences =
    [
        ("Expecting `=`", "expected = after the key, found {0}"),
        ("while expecting token `newline`", "expected the end of the line, found {0}"),
        ("while expecting a value", "expected a value, found {0}"),
        ("for a value", "expected a value, found {0}"),
        ("for a base key", "expected a key, found {0}"),
        ("Unexpected token [", "expected a key, found {0}"),
        ("while expecting `]]`", "expected ]] after the table's name, found {0}"),
        ("while expecting `]`", "expected ] after the table's name, found {0}"),
        ("Missing a `,`", "expected , or ] in the array, found {0}"),
        ("Expecting a closing `]`", "expected , or ] in the array, found {0}"),
        ("while parsing inline table", "expected , or } in the inline table, found {0}"),
        ("U+000D in comment", CarriageReturn),
        ("in comment", "{0} is not allowed in a comment"),
        ("Invalid control character", "a control character is not allowed in a string; write it as an escape, such as \\u0001"),
        ("Invalid \\r", CarriageReturn),
        ("escape", "invalid escape sequence; write \\\\ for a backslash, or use a literal string ('...')"),
        ("Unicode scalar", "this escape is not a Unicode character"),
        (Surrogate, "{0} is an unpaired surrogate, not a valid character"),
    ];

    /// <summary>The same for a word that is not in quotes and stands where a value begins; {0} is the word.</summary>
    private static readonly (string Part, string Words)[] SentencesOnWords =
    [
        ("parse integer", "{0} does not fit into a 64-bit integer"),
        ("leading", "{0} is not a valid number because it has a leading zero; strings need quotes"),
        ("", "{0} is not a valid value; strings need quotes"),
    ];

    /// <summary>The fault that comes first in the document; null if Tomlyn refuses what is none.</summary>
    public static TomlFault? FindFirst(DocumentSyntax document, string text)
    {
        // Tomlyn takes U+FFFD for broken text. It is a character, and what a comment has that went through a wrong code page.
        // What comes behind the end of the file has no place, and so the first one.
        DiagnosticMessage? first = document.Diagnostics
            .Where((each, i) => i == 0 || each.Span.Offset > 0)
            .Where(each => !each.Message.Contains(Surrogate, StringComparison.Ordinal) || CharacterAt(text, each.Span.Offset) != Unreadable)
            .MinBy(each => each.Span.Offset);
        if (first is null)
        {
            return null;
        }

        (KeyValueSyntax? pair, string? key) = FindPair(document, first.Span.Start, isAtEnd: first.Span.Offset >= text.Length);
        if (OpenStrings.Any(each => first.Message.StartsWith(each, StringComparison.Ordinal)))
        {
            return DescribeOpenString(document, first, text, key);
        }

        if (pair?.EqualToken is not null && FindWord(text, first.Span.Offset) is var (word, start))
        {
            TextPosition place = first.Span.Start;
            place.Column -= first.Span.Offset - start;
            return new TomlFault(place.ToPosition(), key, Describe(SentencesOnWords, first.Message, word));
        }

        return new TomlFault(
            first.Span.Start.ToPosition(), key, Describe(Sentences, first.Message, DescribeCharacter(text, first.Span.Offset)));
    }

    /// <summary>Where a document is nested too deeply; the syntax tree's parser does not tell.</summary>
    public static TomlPosition FindTooDeep(string text, TomlSerializerOptions options)
    {
        try
        {
            TomlParser parser = TomlParser.Create(text, options);
            while (parser.MoveNext())
            {
            }
        }
        catch (Tomlyn.TomlException error) when (error.Span is { } span)
        {
            return new TomlPosition(span.Start.Line + 1, span.Start.Column + 1);
        }

        return new TomlPosition(1, 1);
    }

    /// <summary>The pair that a place belongs to, and its full key.</summary>
    private static (KeyValueSyntax? Pair, string? Key) FindPair(DocumentSyntax document, TextPosition place, bool isAtEnd)
    {
        TableSyntaxBase? table = document.Tables.LastOrDefault(each => each.Span.Offset <= place.Offset);
        KeyValueSyntax? pair = (table?.Items ?? document.KeyValues).LastOrDefault(each => each.Span.Offset <= place.Offset);
        bool isIn = pair?.Key is { Key: not null } && pair.Key.DotKeys.All(each => each.Key is not null)
            && (isAtEnd || place.Line <= pair.Span.End.Line);
        return isIn
            ? (pair, TomlKey.Format([.. table?.Name?.ToParts() ?? [], .. pair!.Key!.ToParts()]))
            : (null, null);
    }

    /// <summary>Tomlyn names the place where it gives up; the one to look at is where the string begins.</summary>
    private static TomlFault DescribeOpenString(DocumentSyntax document, DiagnosticMessage error, string text, string? key)
    {
        StringValueSyntax open = document.Descendants().OfType<StringValueSyntax>().Last(each => each.Span.Offset <= error.Span.Offset);
        char quote = text[open.Span.Offset];
        return new TomlFault(
            open.ToPosition(),
            open.Parent is KeySyntax or DottedKeyItemSyntax ? null : key,
            error.Message.Contains("multi-line", StringComparison.Ordinal)
                ? $"this multi-line string is not closed; {new string(quote, 3)} is missing"
                : $"this string is not closed on its line; {quote} is missing");
    }

    /// <summary>The word without quotes that stands at a place where a value begins, and its offset; null if there is none.</summary>
    private static (string Word, int Start)? FindWord(string text, int offset)
    {
        int start = offset;
        int end = offset;
        while (start > 0 && IsOfWord(text[start - 1]))
        {
            start--;
        }

        while (end < text.Length && IsOfWord(text[end]))
        {
            end++;
        }

        return end > offset && text.AsSpan(0, start).TrimEnd() is [.., '=' or ',' or '['] ? (text[start..end], start) : null;
    }

    private static bool IsOfWord(char c) => char.IsLetterOrDigit(c) || c is '_' or '-' or '+' or '.' or ':' or '/' or '\\' or '~' or '@';

    private static string Describe((string Part, string Words)[] sentences, string message, string found)
    {
        string? words = sentences.FirstOrDefault(each => message.Contains(each.Part, StringComparison.Ordinal)).Words;
        return words is null ? message : words.Replace("{0}", found, StringComparison.Ordinal);
    }

    private static string DescribeCharacter(string text, int offset)
    {
        char? found = CharacterAt(text, offset);
        if (found is null or '\n')
        {
            return found is null ? "the end of the file" : "the end of the line";
        }

        // What cannot be told by its looks has its number too.
        return !Rune.TryGetRuneAt(text, offset, out Rune rune) || Rune.IsControl(rune) ? $"character U+{(int)found:X4}"
            : TypographicQuotes.Contains(found.Value) ? $"'{rune}', a typographic quote; replace it with \""
            : !rune.IsAscii && Rune.IsWhiteSpace(rune) ? $"a non-ASCII space (U+{rune.Value:X4}); replace it with a regular space"
            : Rune.IsLetterOrDigit(rune) || rune.IsAscii ? $"'{rune}'"
            : $"'{rune}' (U+{rune.Value:X4})";
    }

    private static char? CharacterAt(string text, int offset) => offset < text.Length ? text[offset] : null;
}
