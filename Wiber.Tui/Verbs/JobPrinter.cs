using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Verbs;

/// <summary>Prints any number of jobs as JSON lines or as a table. Outside a terminal, it holds only one block of rows.</summary>
internal sealed class JobPrinter(CommandContext context, bool needsQueue = false)
{
    /// <summary>The columns are aligned within a block.</summary>
    private const int BlockRows = 10_000;

    private readonly List<QueueJob> _rows = [];
    private bool _hasHeading;

    /// <summary>The most rows of a terminal's table. Further jobs are only counted.</summary>
    public int TerminalRowsMax { get; init; } = int.MaxValue;

    public long Count { get; private set; }

    /// <summary>Whether some of the counted jobs are not printed.</summary>
    public bool IsTruncated => !context.IsJson && context.Streams.IsOutputTerminal && Count > TerminalRowsMax;

    /// <summary>Whether jobs reach a terminal before <see cref="Finish"/>, where they would overwrite a progress line.</summary>
    public bool IsVisible => context.IsJson && context.Streams.IsOutputTerminal;

    public void Add(IEnumerable<QueueJob> jobs)
    {
        foreach (QueueJob job in jobs)
        {
            Count++;
            if (context.IsJson)
            {
                context.Output.WriteLine(JsonLine.Of(job));
            }
            else if (!IsTruncated)
            {
                _rows.Add(job);
            }

            if (_rows.Count == BlockRows && !context.Streams.IsOutputTerminal)
            {
                PrintRows();
            }
        }
    }

    /// <summary>Prints the remaining rows, and flushes them so that no later note overtakes them.</summary>
    public void Finish()
    {
        if (!context.IsJson)
        {
            PrintRows();
        }

        context.Output.Flush();
    }

    private void PrintRows()
    {
        foreach (string line in JobsText.ToTable(_rows, context.Palette, needsQueue, DateTimeOffset.UtcNow).Skip(_hasHeading ? 1 : 0))
        {
            context.Output.WriteLine(line);
        }

        _hasHeading = true;
        _rows.Clear();
    }
}
