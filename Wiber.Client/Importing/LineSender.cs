using Wiber.Client.Api;

namespace Wiber.Client.Importing;

/// <summary>
/// Publishes a stream, a message a line, in order: a batch is sent when the one before it is acknowledged. The first line that
/// is not acknowledged ends it.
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
        try
        {
            var batcher = new LineBatcher(input, bounds);
            await foreach (IReadOnlyList<InputLine> batch in batcher.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                await SendAsync(batch, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (LineInputException error)
        {
            throw Stopped(error.Line, error.Message);
        }
    }

    private async Task SendAsync(IReadOnlyList<InputLine> lines, CancellationToken cancellationToken)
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

        if (messages.Count > 0)
        {
            await PublishAsync(messages, firstLine, lastLine, cancellationToken).ConfigureAwait(false);
        }

        if (fault is not null)
        {
            throw Stopped(lines[read - 1].Number, $"the line is {fault}");
        }
    }

    private async Task PublishAsync(
        List<OutgoingMessage> messages, long firstLine, long lastLine, CancellationToken cancellationToken)
    {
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

    private MessageImportException Stopped(long line, string cause) => new(Describe(line, cause));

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
