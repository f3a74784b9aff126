using System.Diagnostics;

namespace Wiber.Tui.Terminal;

/// <summary>
/// Shows progress on standard error: on a terminal as one line that is overwritten and finally erased, otherwise as a line every
/// few seconds. A short operation prints nothing.
/// </summary>
internal sealed class ProgressLine(CommandStreams streams) : IDisposable
{
    /// <summary>A line that wraps cannot be overwritten.</summary>
    private const int TerminalColumns = 79;

    private readonly TimeSpan _interval = TimeSpan.FromSeconds(streams.IsErrorTerminal ? 0.2 : 5);
    private long _shownAt = Stopwatch.GetTimestamp();
    private bool _isShown;

    private string Eraser => _isShown && streams.IsErrorTerminal ? TerminalWriter.EraseLine : "";

    /// <summary>Suppresses the progress, for an operation that prints to the terminal itself.</summary>
    public bool IsHidden { get; init; }

    /// <summary>Runs an operation, and erases its progress before the caller prints the result.</summary>
    public static async Task<T> RunAsync<T>(CommandStreams streams, Func<Action<ProgressReport>, Task<T>> run)
    {
        using var line = new ProgressLine(streams);
        return await run(line.Show);
    }

    public void Dispose() => streams.Error.Write(Eraser);

    /// <summary>Prints a line in place of the progress, which continues below it.</summary>
    public void Warn(string text) => streams.Error.WriteLine($"{Eraser}wiber: {text}");

    public void Show(ProgressReport report)
    {
        if (IsHidden || Stopwatch.GetElapsedTime(_shownAt) < _interval)
        {
            return;
        }

        (_shownAt, _isShown) = (Stopwatch.GetTimestamp(), true);
        string text = report.Message;
        streams.Error.Write(streams.IsErrorTerminal
            ? TerminalWriter.EraseLine + text[..Math.Min(text.Length, TerminalColumns)]
            : $"wiber: {text}{Environment.NewLine}");
    }
}
