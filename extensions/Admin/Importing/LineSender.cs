using System.Diagnostics;
using System.Text.RegularExpressions;
using Wiber.Admin.Publishing;
using Wiber.Client.Publishing;

namespace Wiber.Admin.Importing;

/// <summary>
/// Parses a stream into one message per line and queues them in a <see cref="MessageBatcher{TState}"/>. A chunk of lines is
/// stored or rejected as a whole. The first line that is invalid or is not acknowledged ends the import. An ID conflict
/// is reported at the end, because the import could otherwise never get past it.
/// </summary>
/// <param name="publish">Sends one request.</param>
/// <param name="format">What a line is.</param>
/// <param name="acknowledged">Called with the results of each request, in order.</param>
internal sealed partial class LineSender(
    Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> publish,
    ILineFormat format,
    Func<IReadOnlyList<PublishAnswer>, Task> acknowledged)
{
    private readonly IdConflicts _conflicts = new();
    private readonly DroppedCopies _copies = new();
    private PublishTally _tally;

    /// <summary>The number of messages that were acknowledged so far.</summary>
    public long AcknowledgedCount => _tally.Acknowledged;

    /// <summary>Decides which chunks share a request.</summary>
    public ChunkJoiner Joiner { get; init; } = new(hasPartition: false);

    /// <summary>Whether the lines are jobs with a parent.</summary>
    public bool HasParent { get; init; }

    [GeneratedRegex(@"\bmessage ([0-9]+): ")]
    private static partial Regex MessagePosition { get; }

    /// <summary>Sends to the end of the input.</summary>
    /// <exception cref="MessageImportException">A line was not acknowledged; the message says which.</exception>
    /// <exception cref="OperationCanceledException">
    /// The import was canceled; the request in flight may have been stored.
    /// </exception>
    public async Task SendAsync(Stream input, LineChunkOptions options, CancellationToken cancellationToken)
    {
        var chunker = new LineChunker(input, options with { LineBytesMax = format.LineBytesMax, Kind = format.Kind });
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var batcher = new MessageBatcher<LineChunk>(PublishAsync, ReportOrStopReadingAsync, ChunkJoiner.Limits, cancellationToken)
        {
            TryJoin = Joiner.TryJoin,
            HidesRetries = true,
        };
        try
        {
            await foreach (IReadOnlyList<InputLine> lines in chunker.ReadAsync(reading.Token).ConfigureAwait(false))
            {
                LineChunk chunk = Parse(lines, out LineInputException? fault);
                if (chunk.Messages.Count > 0)
                {
                    await batcher.AddAsync(chunk.Messages, chunk.Bytes, chunk, cancellationToken).ConfigureAwait(false);
                }

                if (fault is not null)
                {
                    throw fault;
                }

                // Such a caller reads the rest of the input after a failure, so no read may be pending.
                if (options.Linger == Timeout.InfiniteTimeSpan)
                {
                    await batcher.FlushAsync(cancellationToken).ConfigureAwait(false);
                }
            }

            await batcher.FlushAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            // The queued chunks have the earlier lines, so their failure takes precedence.
            await batcher.FlushAsync(CancellationToken.None).ConfigureAwait(false);
            if (error is LineInputException fault)
            {
                throw new MessageImportException(Describe(fault.Line, fault.Message));
            }

            throw;
        }
        finally
        {
            await batcher.DisposeAsync().ConfigureAwait(false);
        }

        if ((HasParent ? _conflicts.ChildProblem : _conflicts.Problem) is { } problem)
        {
            throw new MessageImportException($"{problem} (all lines: {_tally.Breakdown})");
        }

        if (_copies.Problem is { } dropped)
        {
            throw new MessageImportException($"{dropped}; to store a copy, remove the field \"id\" from its line");
        }

        async ValueTask ReportOrStopReadingAsync(BatchResult<LineChunk> result)
        {
            try
            {
                _tally = result.Error is null ? _tally.Add(result.Answers) : throw Explain(result.Error, result.States);
                await acknowledged(result.Answers).ConfigureAwait(false);
            }
            catch
            {
                await reading.CancelAsync().ConfigureAwait(false);
                throw;
            }
        }
    }

    private LineChunk Parse(IReadOnlyList<InputLine> lines, out LineInputException? fault)
    {
        var chunk = new LineChunk(lines.Count);
        fault = null;
        for (int i = 0; i < lines.Count && fault is null; i++)
        {
            InputLine line = lines[i];
            if (format.Read(line.Text, out string? problem) is { } message)
            {
                chunk.Add(line, message);
            }

            fault = problem is null ? null : new LineInputException(line.Number, $"the line is {problem}");
        }

        return chunk;
    }

    private async Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken token)
    {
        long start = Stopwatch.GetTimestamp();
        IReadOnlyList<PublishAnswer> answers;
        try
        {
            answers = await publish(messages, token).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Results.Count > 0)
        {
            answers = error.Results;
        }

        _conflicts.Add(messages, answers);
        for (int i = 0; answers is not PublishSummary && i < answers.Count; i++)
        {
            if ((answers[i].Duplicate || _copies.HasSuperseded) && messages[i] is { IsCopy: true, KeepFirst: false, Id: not null } copy)
            {
                _copies.Add(answers[i], copy.Key ?? (object?)copy.KeyBytes?.ToArray());
            }
        }

        Joiner.NoteResponse(answers as PublishSummary, Stopwatch.GetElapsedTime(start));
        return answers;
    }

    private Exception Explain(Exception failure, IReadOnlyList<LineChunk> request)
    {
        if (failure is not WiberApiException error)
        {
            return failure;
        }

        long[] lines = [.. request.SelectMany(chunk => chunk.Lines)];
        string outcome = error.Code == WiberErrorCodes.OutcomeUnknown ? $" Lines {lines[0]} to {lines[^1]} may have been stored." : "";
        return new MessageImportException(DescribeError(error.Message), error) { LocalMessage = DescribeError(error.LocalMessage) };

        // A node counts the messages of one request, which the user does not see.
        string DescribeError(string text) => Describe(lines[0], $"{MessagePosition.Replace(text, NameLine, count: 1)}.{outcome}");

        string NameLine(Match position) =>
            int.TryParse(position.Groups[1].ValueSpan, out int index) && index < lines.Length ? $"line {lines[index]}: " : position.Value;
    }

    private string Describe(long line, string cause)
    {
        string stored = AcknowledgedCount switch
        {
            0 => "",
            _ when _tally.Duplicates > 0 => $" (messages before it: {_tally.Breakdown})",
            1 => " (the message before it was stored)",
            _ => $" (the {AcknowledgedCount} messages before it were stored)",
        };
        return $"line {line} and all later lines were not acknowledged: {cause}{stored}";
    }
}
