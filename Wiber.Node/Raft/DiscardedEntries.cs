using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Wiber.Client.Messages;

namespace Wiber.Node.Raft;

/// <summary>Describes the entries that a log is about to remove. It keeps none of their memory.</summary>
internal static class DiscardedEntries
{
    private const int EntriesMax = 100;
    private const int PreviewCharsMax = 60;

    public static List<DiscardedEntry> Describe(RaftLog log, LogIndex from)
    {
        var entries = new List<DiscardedEntry>();
        for (LogIndex index = from; index <= log.LastIndex && entries.Count < EntriesMax; index = index.Next)
        {
            var entry = new DiscardedEntry { Index = (long)index.Value, Term = (long)log.TermAt(index)!.Value.Value };
            entries.Add(log.IsInTail(index) ? AddMessages(entry, log.InTail(index)) : entry);
        }

        return entries;
    }

    private static DiscardedEntry AddMessages(DiscardedEntry discarded, LogEntry entry)
    {
        if (entry.Kind != EntryKind.Messages || !MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _) || !batch.MoveNext())
        {
            return discarded;
        }

        MessageView first = batch.Current;
        Span<char> preview = stackalloc char[PreviewCharsMax];
        OperationStatus status = Utf8.ToUtf16(first.Payload, preview, out _, out int length, replaceInvalidSequences: false);
        return discarded with
        {
            Topic = Encoding.ASCII.GetString(batch.Topic),
            Messages = batch.Count,
            Id = first.Id.IsEmpty ? null : Encoding.UTF8.GetString(first.Id),
            Preview = status switch
            {
                OperationStatus.Done => preview[..length].ToString(),
                OperationStatus.DestinationTooSmall => $"{preview[..length]}…",
                _ => null,
            },
        };
    }
}
