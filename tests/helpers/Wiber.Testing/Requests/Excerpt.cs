using System.Text;
using System.Text.RegularExpressions;

namespace Wiber.Testing.Requests;

/// <summary>Shortens generated values for a failure report.</summary>
internal static partial class Excerpt
{
    private const int ValueBytesMax = 40;
    private const int TextCharsMax = 1_500;

    public static string Of(byte[] value)
    {
        var text = new StringBuilder("\"");
        foreach (byte next in value.Take(ValueBytesMax))
        {
            text.Append(next is >= 0x20 and < 0x7f ? $"{(char)next}" : $"\\x{next:x2}");
        }

        return text.Append(value.Length > ValueBytesMax ? $"\"...({value.Length} bytes)" : "\"").ToString();
    }

    public static string Of(string text)
    {
        string collapsed = Repetition().Replace(text, run => $"<{run.Length / run.Groups[1].Length} x {run.Groups[1]}>");
        return collapsed.Length > TextCharsMax ? $"{collapsed[..TextCharsMax]}...({text.Length} characters)" : collapsed;
    }

    [GeneratedRegex(@"(.{1,9}?)\1{20,}")]
    private static partial Regex Repetition();
}
