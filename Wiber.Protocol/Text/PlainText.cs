using System.Text;
using System.Text.RegularExpressions;

namespace Wiber.Protocol.Text;

/// <summary>Converts text that was written for a terminal into the text that the terminal would show.</summary>
internal static partial class PlainText
{
    /// <summary>Removes colors and other escape sequences, and replaces unpaired surrogates.</summary>
    public static string Of(string text) =>
        Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text.Contains('\e') ? EscapeSequence().Replace(text, "") : text));

    /// <summary>Returns the lines that are not blank. Of a line that a progress bar has redrawn, only the last state remains.</summary>
    public static IEnumerable<string> SplitLines(string text) =>
        Of(text).Split('\n').Select(line => line.TrimEnd()).Where(line => line.Length > 0).Select(line => line[(line.LastIndexOf('\r') + 1)..]);

    /// <summary>Like <see cref="SplitLines"/> for one line, which may be blank.</summary>
    public static string OfLine(string line)
    {
        string plain = Of(line).TrimEnd('\r');
        return plain[(plain.LastIndexOf('\r') + 1)..];
    }

    /// <summary>CSI, OSC, and the selection of a character set.</summary>
    [GeneratedRegex(@"\e(\[[0-?]*[ -/]*[@-~]|\][^\a\e\n]*(\a|\e\\)|[ -/]+[0-~])")]
    private static partial Regex EscapeSequence();
}
