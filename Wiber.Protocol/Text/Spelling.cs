namespace Wiber.Protocol.Text;

/// <summary>Finds the word that was probably meant.</summary>
internal static class Spelling
{
    /// <summary>Returns a hint for an unknown word: the nearest known word if it is similar, and otherwise all of them.</summary>
    /// <param name="word">The unknown word.</param>
    /// <param name="known">The known words. There must be at least one.</param>
    public static string Suggest(string word, IReadOnlyList<string> known) =>
        FindNearest(word, known) is { } nearest ? $"did you mean {nearest}?" : $"expected one of: {string.Join(", ", known)}";

    /// <summary>Returns the nearest known word if it is similar, or null.</summary>
    internal static string? FindNearest(string word, IEnumerable<string> known)
    {
        // Two swapped letters are two changes; a short word that shares no letter is not meant.
        return known.MinBy(candidate => Distance(word, candidate)) is { } nearest
            && Distance(word, nearest) is var distance && distance < nearest.Length && distance <= Math.Max(2, nearest.Length / 3)
                ? nearest
                : null;
    }

    /// <summary>Whether two names differ only in case, in separators, and in up to a number of letters or one swap.</summary>
    internal static bool Resembles(string name, string known, int typosMax = 0)
    {
        if (Math.Abs(name.Length - known.Length) > known.Length)
        {
            return false;
        }

        (string left, string right) = (LettersOf(name), LettersOf(known));
        return IsSwap(left, right) || Distance(left, right) <= typosMax;
    }

    private static string LettersOf(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();

    /// <summary>Unlike another letter, a swap rarely turns a short name into another word. Line12 and Line21 are two names.</summary>
    private static bool IsSwap(string left, string right)
    {
        int i = left.AsSpan().CommonPrefixLength(right.AsSpan());
        return left.Length == right.Length && i + 1 < left.Length && char.IsLetter(left[i])
            && left[i] == right[i + 1] && left[i + 1] == right[i] && left.AsSpan(i + 2).SequenceEqual(right.AsSpan(i + 2));
    }

    /// <summary>Levenshtein distance by the two-row method (Wagner and Fischer, 1974), ignoring case.</summary>
    private static int Distance(string left, string right)
    {
        int[] previous = Enumerable.Range(0, right.Length + 1).ToArray();
        int[] current = new int[right.Length + 1];
        for (int i = 1; i <= left.Length; i++)
        {
            current[0] = i;
            for (int j = 1; j <= right.Length; j++)
            {
                int change = char.ToLowerInvariant(left[i - 1]) == char.ToLowerInvariant(right[j - 1]) ? 0 : 1;
                current[j] = Math.Min(Math.Min(current[j - 1], previous[j]) + 1, previous[j - 1] + change);
            }

            (previous, current) = (current, previous);
        }

        return previous[right.Length];
    }
}
