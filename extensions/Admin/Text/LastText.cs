using System.Text;

namespace Wiber.Admin.Text;

/// <summary>Keeps the end of a text, for several threads.</summary>
internal sealed class LastText
{
    private const int CharsMax = 2_000;

    private readonly object _gate = new();
    private readonly StringBuilder _text = new();

    public void Add(ReadOnlySpan<char> more)
    {
        lock (_gate)
        {
            _text.Append(more);
            int excess = _text.Length - CharsMax;
            if (excess > 0)
            {
                // Not from the middle of a character.
                _text.Remove(0, char.IsLowSurrogate(_text[excess]) ? excess + 1 : excess);
            }
        }
    }

    public override string ToString()
    {
        lock (_gate)
        {
            return _text.ToString();
        }
    }
}
