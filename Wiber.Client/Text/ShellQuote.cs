namespace Wiber.Client.Text;

/// <summary>Writes words so that a shell takes them as they are.</summary>
internal static class ShellQuote
{
    private const string Plain = "_-./:@=,+";

    /// <summary>For sh and its kin.</summary>
    public static string Sh(string word) => IsPlain(word) ? word : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    /// <summary>For PowerShell, where a typographic quote also ends a string.</summary>
    public static string PowerShell(string word) => IsPlain(word) && word[0] != '@' && !word.Contains(',')
        ? word
        : $"'{string.Concat(word.Select(c => new string(c, c is '\'' or (>= '\u2018' and <= '\u201b') ? 2 : 1)))}'";

    private static bool IsPlain(string word) =>
        word is [not '-', ..] && word.All(c => char.IsAsciiLetterOrDigit(c) || Plain.Contains(c, StringComparison.Ordinal));
}
