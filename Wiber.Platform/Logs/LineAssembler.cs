using System.Text;

namespace Wiber.Platform.Logs;

/// <summary>Assembles lines from chunks that may end anywhere, even within a character.</summary>
internal sealed class LineAssembler
{
    private readonly List<byte> _rest = [];

    /// <summary>Adds a chunk, and returns the lines that it completes.</summary>
    public IReadOnlyList<string> Add(ReadOnlySpan<byte> chunk)
    {
        var lines = new List<string>();
        int end;
        while ((end = chunk.IndexOf((byte)'\n')) >= 0)
        {
            _rest.AddRange(chunk[..end]);
            lines.Add(Take());
            chunk = chunk[(end + 1)..];
        }

        _rest.AddRange(chunk);
        return lines;
    }

    /// <summary>Returns the unterminated last line, or null if there is none.</summary>
    public string? TakeRest() => _rest.Count == 0 ? null : Take();

    private string Take()
    {
        string line = Encoding.UTF8.GetString(_rest.ToArray()).TrimEnd('\r');
        _rest.Clear();
        return line;
    }
}
