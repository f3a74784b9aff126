using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace Wiber.Tui.Handlers;

/// <summary>
/// Finds the lines of a payload that could choose "Suspend" at a PowerShell prompt. PowerShell applies backspaces, trims the line, and
/// compares it linguistically with the label and the hotkey. This program has no collation data, so it matches a superset.
/// </summary>
internal static partial class SuspendLines
{
    private const int PrimaryLanguageMask = 0x3FF;
    private const int English = 9;

    private static readonly string[] Translations =
        ["ANHALTEN", "ASKıYA AL", "ASKIYA AL", "INTERROMPRE", "POZASTAVIT", "SOSPENDI", "SUSPENDER", "SUSPENDRE", "WSTRZYMAJ", "ПРИОСТАНОВИТЬ"];

    private static readonly bool IsTranslated = OperatingSystem.IsWindows()
        ? (GetUserDefaultUILanguage() & PrimaryLanguageMask) != English
        : Array.Exists(["LC_ALL", "LC_MESSAGES", "LANG"], (string name) =>
            Environment.GetEnvironmentVariable(name) is [>= 'a', ..] and not ['e', 'n', ..]);

    /// <summary>Returns the offset after each such line, unless only line breaks follow it.</summary>
    public static List<int> Find(ReadOnlySpan<byte> input) => Find(input, IsTranslated);

    /// <inheritdoc cref="Find(ReadOnlySpan{byte})"/>
    public static List<int> Find(ReadOnlySpan<byte> input, bool isTranslated)
    {
        List<int> ends = [];
        input = input.TrimEnd("\r\n"u8);
        for (int start = 0; input[start..].IndexOfAny("\r\n"u8) is >= 0 and var length; start += length + 1)
        {
            ReadOnlySpan<byte> line = input.Slice(start, length);
            if (CouldSuspend(Encoding.UTF8.GetString(line), isTranslated)
                || (OperatingSystem.IsWindows() && CouldSuspend(ProgramStarter.GetConsoleEncoding().GetString(line), isTranslated)))
            {
                ends.Add(start + length + 1);
            }
        }

        return ends;
    }

    private static bool CouldSuspend(string line, bool isTranslated)
    {
        var edited = new StringBuilder();
        foreach (char each in line)
        {
            _ = each == '\b' && edited.Length > 0 ? edited.Remove(edited.Length - 1, 1) : edited.Append(each);
        }

        string response = Ignorable().Replace(edited.ToString(), "").Trim().ToUpperInvariant();
        string plain = Ambiguous().Replace(response, "");

        // Hotkeys differ between translations, and the labels of East Asia end with theirs.
        return Resembles("S") || Resembles("SUSPEND")
            || (isTranslated && ((plain is [var key] && char.IsLetter(key))
                || (response is [> '~', ..] && plain.EndsWith("(S)", StringComparison.Ordinal)) || Translations.Any(Resembles)));

        bool Resembles(string label) => plain == response
            ? plain == label
            : label.Aggregate(0, (matched, each) => matched < plain.Length && plain[matched] == each ? matched + 1 : matched) == plain.Length;
    }

    [GeneratedRegex(@"[\p{Cc}\p{Cf}\uFFFD]")]
    private static partial Regex Ignorable();

    /// <summary>Characters that a collation may ignore or treat as a Latin letter. Punctuation, arrows and most emoji are not.</summary>
    [GeneratedRegex(@"[\p{C}\p{M}\p{Lm}\u017F\u1800-\u180F\u1CD3\u2000-\u24FF\u3200-\u33FF\uA700-\uA7FF\uFB00-\uFFFF"
        + @"-[\u2010-\u2027\u20A0-\u20CF\u2190-\u23FF\uD83D\uD83E]]")]
    private static partial Regex Ambiguous();

    [LibraryImport("kernel32")]
    private static partial ushort GetUserDefaultUILanguage();
}
