using System.Text;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Terminal;

/// <summary>
/// Escapes everything that a command writes to a terminal, because any name or error can contain text that another user chose. Only
/// sequences from <see cref="Control"/> pass. It does not dispose of the terminal.
/// </summary>
internal sealed class TerminalWriter(TextWriter terminal) : TextWriter
{
    /// <summary>Delimits the CLI's own sequences. It is random, so no text can forge it.</summary>
    private static readonly string Mark = $"<{Guid.NewGuid():N}>";

    /// <summary>Moves to the start of the line, and erases the line.</summary>
    public static string EraseLine { get; } = Control("\r\e[K");

    public override Encoding Encoding => terminal.Encoding;

    private TextWriter Inner => terminal;

    /// <summary>Marks a control sequence as the CLI's own. Write the result in one call, and only to a terminal.</summary>
    public static string Control(string sequence) => Mark + sequence + Mark;

    /// <summary>For the output of the user's own program, which may control the terminal.</summary>
    public static TextWriter Bypass(TextWriter writer) => (writer as TerminalWriter)?.Inner ?? writer;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => terminal.Write(Render(value));

    public override void WriteLine() => terminal.WriteLine();

    public override void WriteLine(string? value) => terminal.WriteLine(Render(value));

    public override void Flush() => terminal.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => terminal.FlushAsync(cancellationToken);

    private static string Render(string? text) =>
        string.Concat((text ?? "").Split(Mark).Select((part, i) => i % 2 == 0 ? TerminalText.EscapeLines(part) : part));
}
