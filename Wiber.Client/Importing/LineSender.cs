using Wiber.Client.Api;

namespace Wiber.Client.Importing;

/// <summary>
/// Publishes a stream, a message a line, in order: a batch is sent when the one before it is acknowledged, and is read and parsed
/// while it waits. The first line that is not acknowledged ends it.
/// </summary>
/// <param name="publisher">Where the messages go.</param>
/// <param name="format">What a line is.</param>
/// <param name="acknowledged">Called with the answers of each batch, in order.</param>
internal sealed class LineSender(
    IMessagePublisher publisher, ILineFormat format, Func<IReadOnlyList<PublishAnswer>, Task> acknowledged)
{
    /// <summary>How many messages were acknowledged so far.</summary>
    public long AcknowledgedCount { get; private set; }

    /// <summary>Sends to the end of the input.</summary>
    /// <exception cref="MessageImportException">A line was not acknowledged; the message says which.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up; a batch may have been stored.</exception>
    public async Task SendAsync(Stream input, LineBatchOptions options, CancellationToken cancellationToken)
    {
        LineBatchOptions bounds = options with { LineBytesMax = format.LineBytesMax, Kind = format.Kind };
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task publishing = Task.CompletedTask;
        try
        {
            var batcher = new LineBatcher(input, bounds);
            await foreach (IReadOnlyList<InputLine> lines in batcher.ReadAsync(reading.Token).ConfigureAwait(false))
            {
                ParsedLines batch = Parse(lines);
                await publishing.ConfigureAwait(false);
                publishing = PublishOrStopReadingAsync(batch);
                if (batch.Fault is not null)
                {
                    throw batch.Fault;
                }

                // Such a caller reads the rest of the input after a failure, so no read may be pending.
                if (options.Linger == Timeout.InfiniteTimeSpan)
                {
                    await publishing.ConfigureAwait(false);
                }
            }
        }
        catch (Exception error)
        {
            // The batch in flight has the earlier lines, so its failure takes precedence.
            await publishing.ConfigureAwait(false);
            if (error is LineInputException fault)
            {
                throw new MessageImportException(Describe(fault.Line, fault.Message));
            }

            throw;
        }

        await publishing.ConfigureAwait(false);

        async Task PublishOrStopReadingAsync(ParsedLines batch)
        {
            try
            {
                await PublishAsync(batch, cancellationToken).ConfigureAwait(false);
            }
            catch
            {
                await reading.CancelAsync().ConfigureAwait(false);
                throw;
            }
        }
    }

    private ParsedLines Parse(IReadOnlyList<InputLine> lines)
    {
        var messages = new List<OutgoingMessage>(lines.Count);
        (long firstLine, long lastLine) = (0, 0);
        string? fault = null;
        int read = 0;
        while (fault is null && read < lines.Count)
        {
            InputLine line = lines[read++];
            if (format.Read(line.Text, out fault) is { } message)
            {
                (firstLine, lastLine) = (messages.Count == 0 ? line.Number : firstLine, line.Number);
                messages.Add(message);
            }
        }

        return new ParsedLines(
            messages, firstLine, lastLine, fault is null ? null : new LineInputException(lines[read - 1].Number, $"the line is {fault}"));
    }

    private async Task PublishAsync(ParsedLines batch, CancellationToken cancellationToken)
    {
        (List<OutgoingMessage> messages, long firstLine, long lastLine, _) = batch;
        if (messages.Count == 0)
        {
            return;
        }

        try
        {
            IReadOnlyList<PublishAnswer> answers =
                await publisher.PublishAsync(messages, cancellationToken).ConfigureAwait(false);
            AcknowledgedCount += answers.Count;
            await acknowledged(answers).ConfigureAwait(false);
        }
        catch (WiberApiException error)
        {
            string outcome = error.Code == WiberErrorCodes.OutcomeUnknown ? $" Lines {firstLine} to {lastLine} may have been stored." : "";
            throw new MessageImportException(Describe(firstLine, $"{error.Message}.{outcome}"), error)
            {
                LocalMessage = Describe(firstLine, $"{error.LocalMessage}.{outcome}"),
            };
        }
    }

    private string Describe(long line, string cause)
    {
        string stored = AcknowledgedCount switch
        {
            0 => "",
            1 => " (the message before it was stored)",
            _ => $" (the {AcknowledgedCount} messages before it were stored)",
        };
        return $"line {line} and all later lines were not acknowledged: {cause}{stored}";
    }

    /// <summary>The messages of a batch up to its first invalid line, and the error of that line.</summary>
    private sealed record ParsedLines(List<OutgoingMessage> Messages, long FirstLine, long LastLine, LineInputException? Fault);
}

/// <summary>Publishes messages to one topic: the cluster, or a test.</summary>
internal interface IMessagePublisher
{
    /// <summary>Publishes in order and returns, when all are acknowledged, an answer for each.</summary>
    public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken);
}

/// <summary>Publishes to a topic of the cluster.</summary>
/// <param name="client">The cluster.</param>
/// <param name="topic">The topic.</param>
/// <param name="acks">When messages count as sent.</param>
/// <param name="partition">The partition; null lets the node choose.</param>
internal sealed class ClusterPublisher(WiberClient client, string topic, Acks? acks = null, int? partition = null)
    : IMessagePublisher
{
    public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken) =>
        client.PublishAsync(topic, messages, acks, partition, cancellationToken);
}
