using System.Text;

namespace Wiber.Protocol.Text;

/// <summary>
/// Rejects text with an unpaired surrogate, such as text truncated inside an emoji. UTF-8 cannot represent it, so the stored
/// text would differ from the input.
/// </summary>
internal static class WholeText
{
    /// <summary>Returns the text if it is valid Unicode.</summary>
    /// <param name="text">The text.</param>
    /// <param name="what">The name of the value, for the error message.</param>
    /// <exception cref="EncoderFallbackException">
    /// The text is not valid Unicode. This exception derives from <see cref="ArgumentException"/>.
    /// </exception>
    public static string Require(string text, string what)
    {
        for (int i = text.AsSpan().IndexOfAnyInRange('\ud800', '\udfff'); i >= 0 && i < text.Length; i++)
        {
            if (char.IsSurrogate(text[i]) && !(i + 1 < text.Length && char.IsSurrogatePair(text[i], text[++i])))
            {
                throw new EncoderFallbackException(
                    $"the {what} is not valid Unicode: it contains an unpaired surrogate, possibly from truncating an emoji");
            }
        }

        return text;
    }
}
