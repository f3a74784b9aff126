using System.Buffers;
using System.Text;

namespace Wiber.Client.Api.Groups;

/// <summary>
/// One line of an error, divided into wording and values: words with digits, paths, addresses and quoted text. A number that is an
/// exit, status or error code is wording. In doubt, a word is wording too, because merging two causes is worse than splitting one.
/// </summary>
internal sealed class ErrorPattern
{
    public const char Ellipsis = '…';

    /// <summary>A longer number after "code" or "error" is more likely an ID.</summary>
    private const int CodeDigitsMax = 4;

    private const string OpeningQuotes = "'\"`‘“„«";
    private const string ClosingQuotes = "'\"`’”“»";

    private static readonly SearchValues<char> Separators = SearchValues.Create(" \t()[]{}<>,;=|'\"`‘’“”„«»");

    private static readonly string[] BeforeCodes =
        ["code", "status", "statuscode", "exitcode", "error", "errno", "signal", "http", "returned", "success", "msg", "curl"];

    private static readonly string[] BeforeLongCodes = ["sqlstate", "hresult"];

    private readonly List<Range> _values = [];

    public ErrorPattern(string text)
    {
        Text = text;
        ReadOnlySpan<char> previous = default;
        bool isExitCode = false;
        Span<int> closes = stackalloc int[ClosingQuotes.Length];
        int space = 0;
        for (int start = 0; start < text.Length;)
        {
            if (Separators.Contains(text[start]))
            {
                if (FindEndOfQuotedValue(start, closes, ref space) is { } close)
                {
                    _values.Add((start + 1)..close);
                    start = close;
                    previous = default;
                }

                start++;
                continue;
            }

            ReadOnlySpan<char> rest = text.AsSpan(start);
            int length = rest.IndexOfAny(Separators) is >= 0 and var end ? end : rest.Length;
            ReadOnlySpan<char> word = rest[..length].TrimEnd(".:!?");
            if (IsValue(word) && !isExitCode && !IsCode(word, previous))
            {
                _values.Add(start..(start + word.Length));
            }

            isExitCode = previous is "exit" && word is "code";
            previous = word.IsEmpty ? previous : word;
            start += length;
        }
    }

    public string Text { get; }

    /// <summary>
    /// Whether a text contains another, ignoring case. An ellipsis in the wanted text stands for any characters.
    /// </summary>
    public static bool Contains(ReadOnlySpan<char> text, string wanted)
    {
        foreach (string part in wanted.Split(Ellipsis))
        {
            int index = text.IndexOf(part, StringComparison.OrdinalIgnoreCase);
            if (index < 0)
            {
                return false;
            }

            text = text[(index + part.Length)..];
        }

        return true;
    }

    /// <summary>Returns a 64-bit FNV-1a hash of the wording and a location, which is the same on every node.</summary>
    public ulong Hash(string? location)
    {
        ulong hash = 14695981039346656037;
        Index start = 0;
        foreach (Range value in _values)
        {
            Add(Text.AsSpan(start..value.Start));
            start = value.End;
        }

        Add(Text.AsSpan(start));
        Add(location);
        return hash;

        void Add(ReadOnlySpan<char> part)
        {
            const ulong Prime = 1099511628211;
            foreach (char each in part)
            {
                hash = unchecked((hash ^ each) * Prime);
            }

            hash = unchecked(hash * Prime);
        }
    }

    /// <summary>Replaces each value that differs in another error of the same wording with an ellipsis.</summary>
    public ErrorPattern Merge(ErrorPattern other)
    {
        StringBuilder? merged = null;
        for (int i = _values.Count - 1; i >= 0 && _values.Count == other._values.Count; i--)
        {
            ReadOnlySpan<char> value = Text.AsSpan(_values[i]);
            if (value is not [Ellipsis] && !value.SequenceEqual(other.Text.AsSpan(other._values[i])))
            {
                (merged ??= new(Text)).Remove(_values[i].Start.Value, value.Length).Insert(_values[i].Start.Value, Ellipsis);
            }
        }

        return merged is null ? this : new(merged.ToString());
    }

    private static bool IsValue(ReadOnlySpan<char> word) =>
        word is [Ellipsis] or ['/' or '~', _, ..] or ['.', '/', ..] or ['.', '.', '/', ..]
        || (word.ContainsAnyInRange('0', '9') && !word.EndsWith("Exception", StringComparison.Ordinal))
        || (word.Length > 1 && word.ContainsAny('\\', '@'))
        || word.Contains("://", StringComparison.Ordinal);

    private static bool IsCode(ReadOnlySpan<char> word, ReadOnlySpan<char> previous) =>
        (word.Length == 10
            && (word.StartsWith("0x8", StringComparison.Ordinal) || word.StartsWith("0xC", StringComparison.OrdinalIgnoreCase)))
        || IsAnyOf(previous, BeforeLongCodes)
        || (word.TrimStart('-') is { Length: <= CodeDigitsMax } digits && !digits.ContainsAnyExceptInRange('0', '9')
            && (IsAnyOf(previous, BeforeCodes) || previous.StartsWith("HTTP/", StringComparison.Ordinal)));

    private static bool IsAnyOf(ReadOnlySpan<char> word, string[] words)
    {
        foreach (string each in words)
        {
            if (word.Equals(each, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns null for an apostrophe, and for a quoted message, as in <c>Error 5: 'database is locked'</c>.</summary>
    /// <param name="open">The position of a separator.</param>
    /// <param name="closes">The next closing quote of each kind. Earlier calls' results are reused, so that the time is linear.</param>
    /// <param name="space">The next space, likewise.</param>
    private int? FindEndOfQuotedValue(int open, Span<int> closes, ref int space)
    {
        int kind = OpeningQuotes.IndexOf(Text[open], StringComparison.Ordinal);
        if (kind < 0 || (open > 0 && Text[open - 1] is not (' ' or '(' or '[' or '{' or '=' or ':' or ',' or '\'' or '"')))
        {
            return null;
        }

        ref int close = ref closes[kind];
        while (close <= open || (close + 1 < Text.Length && char.IsLetterOrDigit(Text[close + 1])))
        {
            close = FindNext(ClosingQuotes[kind], Math.Max(open, close));
        }

        space = space > open ? space : FindNext(' ', open);
        return close == Text.Length || (space < close && Text.AsSpan(0, open).TrimEnd().EndsWith(":")) ? null : close;
    }

    /// <summary>Returns the length of the text if the character does not occur again.</summary>
    private int FindNext(char wanted, int after) => Text.IndexOf(wanted, after + 1) is >= 0 and var index ? index : Text.Length;
}
