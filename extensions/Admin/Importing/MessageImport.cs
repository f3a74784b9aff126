using System.Text;
using Wiber.Client;
using Wiber.Client.Publishing;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Importing;

/// <summary>Turns files and streams into messages of a topic. <c>wiber send</c> and the dashboard's upload both use it.</summary>
/// <param name="topic">The topic.</param>
internal sealed class MessageImport(string topic)
{
    /// <summary>Gets the values for the fields that the input does not specify. Its payload is ignored.</summary>
    public OutgoingMessage Template { get; init; } = new() { Payload = default };

    /// <summary>Gets when a message counts as acknowledged, or null for the topic's setting.</summary>
    public Acks? Acks { get; init; }

    /// <summary>Gets the partition, or null to let the cluster choose.</summary>
    public int? Partition { get; init; }

    /// <summary>
    /// Gets how long a line waits for more input to fill its batch. The default is 20 ms. With an infinite time, no read of the
    /// input is pending when the import stops at a line.
    /// </summary>
    public TimeSpan Linger { get; init; } = new LineChunkOptions().Linger;

    /// <summary>Gets the advice that follows "if it is binary," in the error about invalid text.</summary>
    public string BinaryRemedy { get; init; } = PayloadCheck.BinaryRemedy;

    /// <inheritdoc cref="JsonLines.PlainRemedy"/>
    internal string PlainRemedy { get; init; } = "";

    /// <summary>The queue of the topic if the lines are its jobs, or null.</summary>
    internal QueueDescription? Queue { get; init; }

    /// <summary>The parent of those jobs, or null.</summary>
    internal ParentJob? Parent { get; init; }

    /// <summary>Receives a warning for each line of jobs that is not used as it is written.</summary>
    internal Action<string>? Warn { get; init; }

    /// <summary>
    /// Creates one message from the content of a file. If the template specifies a text or JSON content type, the content is
    /// converted to UTF-8. Otherwise it stays unchanged, and is application/octet-stream by default unless it is UTF-8 without NUL bytes.
    /// </summary>
    /// <exception cref="TextEncodingException">The content type is text or JSON, but the content is not.</exception>
    public OutgoingMessage CreateMessage(ReadOnlyMemory<byte> content) => Template.ContentType switch
    {
        null when InputText.FindFault(content.Span) is null => Template with { Payload = content },
        null => Template with { Payload = content, ContentType = "application/octet-stream" },
        var type when PayloadForm.IsText(type) || PayloadForm.IsJson(type) =>
            Template with { Payload = Encoding.UTF8.GetBytes(InputText.Decode(content.Span)) },

        // Binary data may begin with the bytes of a BOM.
        _ => Template with { Payload = content },
    };

    /// <summary>Checks a message's payload against its content type.</summary>
    /// <returns>Null, or the end of a sentence that begins with "the message is".</returns>
    public string? FindProblem(OutgoingMessage message) =>
        message.IsPayloadNull ? null : PayloadCheck.Find(message.Payload.Span, message.ContentType, BinaryRemedy);

    /// <summary>
    /// Publishes one message per line, in order, and stops at the first line that is invalid or is not acknowledged. Text can be
    /// UTF-8, or UTF-16 with a byte order mark.
    /// </summary>
    /// <param name="client">The client to publish with.</param>
    /// <param name="input">The lines.</param>
    /// <param name="isJson">
    /// True if each line, or each item of a JSON array, is a message in JSON; false if each line is a payload.
    /// </param>
    /// <param name="acknowledged">Called with the results of each batch, in order.</param>
    /// <param name="cancellationToken">Stops the import. The batch in flight may still be stored.</param>
    /// <exception cref="MessageImportException">
    /// A line is invalid or was not acknowledged. Or an ID belongs to another payload; all other lines are then stored.
    /// </exception>
    public Task PublishLinesAsync(
        WiberClient client,
        Stream input,
        bool isJson,
        Func<IReadOnlyList<PublishAnswer>, Task> acknowledged,
        CancellationToken cancellationToken = default)
    {
        ILineFormat format = isJson
            ? new JsonLines(Template, BinaryRemedy) { PlainRemedy = PlainRemedy }
            : new PayloadLines(Template, BinaryRemedy) { OnBlank = Queue is null ? null : Warn };
        PublishTarget target = Queue is null ? new(topic, Acks, Partition) : PublishTarget.Queue(Queue.Queue, Parent);
        var sender = new LineSender((messages, token) => client.PublishAsync(target, messages, token), format, acknowledged)
        {
            Joiner = new ChunkJoiner(hasPartition: Partition is not null) { DurationMax = client.TransferDuration },
            HasParent = Parent is not null,
        };
        return sender.SendAsync(input, new LineChunkOptions { Linger = Linger }, cancellationToken);
    }
}

/// <summary>
/// The exception that is thrown when an import stops at a line. The message states the line, the cause, and how many messages
/// were stored before it.
/// </summary>
internal sealed class MessageImportException : Exception
{
    internal MessageImportException(string message, WiberApiException? innerException = null)
        : base(message, innerException) => LocalMessage = message;

    /// <summary>Gets the message for local users. It may identify another cluster, so servers must not forward it.</summary>
    public string LocalMessage { get; internal init; }
}
