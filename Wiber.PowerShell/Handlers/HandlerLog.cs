using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers;

/// <summary>One object or warning that a handler's script block wrote, as text.</summary>
public sealed class WiberHandlerLogEntry
{
    /// <summary>When the script block wrote it.</summary>
    public DateTimeOffset Time { get; internal init; }

    /// <summary>
    /// The name of the job, or the position of the message, that was being processed; empty in the initialization script.
    /// </summary>
    public string Source { get; internal init; } = "";

    /// <summary>The partition of the message that was being processed, or -1 in the initialization script.</summary>
    public int Partition { get; internal init; }

    /// <summary>The offset of the message that was being processed, or -1 in the initialization script.</summary>
    public long Offset { get; internal init; }

    /// <summary>The text, truncated to 1,000 characters.</summary>
    public string Text { get; internal init; } = "";

    /// <summary>Returns the text.</summary>
    public override string ToString() => Text;
}

/// <summary>A handler's most recent output or warnings, kept as text to bound their size. Thread-safe.</summary>
/// <param name="forward">In an isolated process, receives each text and its prefix instead.</param>
internal sealed class HandlerLog(Action<string, string>? forward = null)
{
    private const int EntriesMax = 100;
    private const int TextCharsMax = 1_000;

    private readonly Queue<WiberHandlerLogEntry> _entries = new();

    /// <summary>Returns the name of a job, or the position of any other message.</summary>
    public static string NameOf(Message message) =>
        message.Job is null ? $"{message.Topic}[{message.Partition}]@{message.Offset}" : JobNames.Of(message);

    /// <summary>Adds a text that the script block wrote while it processed a message. Only the worker's log shows the prefix.</summary>
    public void Add(WiberMessage? message, string text, string prefix = "")
    {
        if (forward is not null)
        {
            forward(Truncate(text), prefix);
            return;
        }

        var entry = new WiberHandlerLogEntry
        {
            Time = DateTimeOffset.Now,
            Source = message is null ? "" : NameOf(message.Stored),
            Partition = message?.Partition ?? -1,
            Offset = message?.Offset ?? -1,
            Text = Truncate(text),
        };
        WorkerSession.Log(prefix + entry.Text, message?.Stored);
        lock (_entries)
        {
            if (_entries.Count == EntriesMax)
            {
                _entries.Dequeue();
            }

            _entries.Enqueue(entry);
        }
    }

    /// <summary>Returns the entries, oldest first.</summary>
    public WiberHandlerLogEntry[] ToArray()
    {
        lock (_entries)
        {
            return [.. _entries];
        }
    }

    private static string Truncate(string text)
    {
        if (text.Length <= TextCharsMax)
        {
            return text;
        }

        int length = char.IsHighSurrogate(text[TextCharsMax - 2]) ? TextCharsMax - 2 : TextCharsMax - 1;
        return $"{text.AsSpan(0, length)}…";
    }
}
