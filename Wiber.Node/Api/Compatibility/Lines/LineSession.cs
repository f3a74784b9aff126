using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Api.Compatibility.Lines;

/// <summary>
/// One connection of the line protocol: answers its requests in order, and pushes what it subscribed to between them.
/// </summary>
internal sealed class LineSession : ClientSession
{
    private const double UsPerSecond = 1_000_000;

    private readonly LinePublisher _publisher;
    private readonly LineReader _input;

    public LineSession(ClientConnection connection, SessionServices node, LinePublisher publisher)
        : base(connection, node, "send AUTH <token> first")
    {
        _publisher = publisher;
        _input = new LineReader(connection.Input, LineLimits.LineTimeout, node.Limits.RequestBytes);
    }

    /// <summary>
    /// Answers each request before it reads the next one. A client that has said all it wants (TCP's half-close) may still read:
    /// what it subscribed to is pushed as long as it is there.
    /// </summary>
    protected override async Task AnswerAllAsync()
    {
        while (await _input.ReadAsync(Ended) is { } command)
        {
            if (!await HandleAsync(command))
            {
                return;
            }
        }

        await WaitUntilGoneAsync();
    }

    protected override Task TellEndAsync(ProblemException reason) => AnswerAsync(LineError.Of(reason));

    /// <summary>Nothing is read any more that would tell the end, and on a quiet topic nothing is written.</summary>
    private async Task WaitUntilGoneAsync()
    {
        Task subscriptions = Task.WhenAll(Pushes);
        while (!subscriptions.IsCompleted && !Ended.IsCancellationRequested && !Connection.IsGone())
        {
            await Task.WhenAny(subscriptions, Task.Delay(LineLimits.GoneCheckInterval, Ended));
        }
    }

    /// <summary>Answers a request; false if it was the last.</summary>
    private async Task<bool> HandleAsync(LineCommand command)
    {
        try
        {
            return await DoAsync(command);
        }
        catch (ProblemException exception)
        {
            await AnswerAsync(LineError.Of(exception));
            return true;
        }
    }

    private async Task<bool> DoAsync(LineCommand command)
    {
        Node.Admission.Require(OperationOf(Access.Caller, command));
        switch (command)
        {
            case LineCommand.Auth auth:
                await Access.LogInAsync(auth.Token, Ended);
                await AnswerAsync("OK auth");
                break;
            case LineCommand.Ping:
                await AnswerAsync("PONG");
                break;
            case LineCommand.TimeSync sync:
                await AnswerTimeAsync(sync, Node.Clock.Read().TimeUs);
                break;
            case LineCommand.Quit:
                await AnswerAsync("OK bye");
                return false;
            case LineCommand.HttpRequest:
                // A web page can make its browser send one here, with lines of its own choosing behind it.
                return false;
            case LineCommand.Publish publish:
                await AnswerAsync(await _publisher.PublishAsync(publish, Access, Ended));
                break;
            case LineCommand.Subscribe subscribe:
                await SubscribeAsync(subscribe.Topic);
                break;
            case LineCommand.History history:
                await ShowHistoryAsync(history);
                break;
            case LineCommand.Refused refused:
                await AnswerAsync($"ERR {refused.Reason}");
                return await GoOnAsync(refused.IsLast);
        }

        return true;
    }

    /// <summary>The operation of each command. A command that is missing here is denied.</summary>
    private static Operation OperationOf(in Caller caller, LineCommand command) => command switch
    {
        LineCommand.Publish publish => new(caller, ClientAction.Publish, publish.Topic),
        LineCommand.Subscribe subscribe => new(caller, ClientAction.ReadTopic, subscribe.Topic),
        LineCommand.History history => new(caller, ClientAction.ReadTopic, history.Topic),
        LineCommand.TimeSync => new(caller, ClientAction.DescribeCluster),
        LineCommand.Auth or LineCommand.Ping or LineCommand.Quit or LineCommand.Nothing or LineCommand.HttpRequest
            or LineCommand.Refused => new(caller, ClientAction.Handshake),
        _ => new(caller, ClientAction.None),
    };

    /// <summary>When it came and when the answer leaves, by the synchronized clock.</summary>
    private Task AnswerTimeAsync(LineCommand.TimeSync sync, long receivedUs)
    {
        double sentUs = Node.Clock.Read().TimeUs;
        return AnswerAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"TIME_SYNC_RESPONSE {sync.SentAt} {receivedUs / UsPerSecond:F6} {sentUs / UsPerSecond:F6}"));
    }

    private async Task SubscribeAsync(string topic)
    {
        if (Pushes.Count == LineLimits.SubscriptionsPerConnectionMax)
        {
            await AnswerAsync($"ERR too_many_subscriptions the limit is {LineLimits.SubscriptionsPerConnectionMax} per connection");
            return;
        }

        await Gate.TryConfirmAsync(Ended);
        MessageSource source = OpenEnd(topic);
        await AnswerAsync($"OK subscribed {topic}");
        Push(source, messages => WriteAsync("MSG", topic, messages));
    }

    private async Task ShowHistoryAsync(LineCommand.History history)
    {
        Gate.RequireState();
        await Gate.ConfirmAcrossElectionAsync(waitsForLeader: true, Ended);
        if (history.Count > 0)
        {
            await Gate.WaitForTransactionsAsync((history.Topic, null), Access.Caller, ApiLimits.ReadTimeoutMs, remedy: "", Ended);
            var pages = new HistoryPages(Node.Broker, history.Topic, history.Count, Ended);
            Node.Limits.RequireAnswerRoom(Access.Caller);
            while (pages.Take() is { } messages)
            {
                using MemoryUse held = Node.Limits.HoldAnswer(Access.Caller, messages);
                await WriteAsync("HISTORY", history.Topic, messages);
            }

            if (pages.IsCut)
            {
                await AnswerAsync($"ERR history_cut returned only the last {pages.Count} messages; there may be older ones");
                return;
            }
        }

        await AnswerAsync("OK history_end");
    }

    private Task AnswerAsync(string line) =>
        Connection.WriteAsync([line], static (output, text) => Encoding.UTF8.GetBytes(text + "\n", output), Ended);

    private Task WriteAsync(string kind, string topic, IReadOnlyList<StoredMessage> messages) =>
        Connection.WriteAsync(messages, (output, message) => MessageLine.Write(output, kind, topic, message), Ended);
}

/// <summary>The bounds of the line protocol.</summary>
internal static class LineLimits
{
    /// <summary>Bytes of a request: the largest message with its id and topic.</summary>
    public const int LineBytesMax = MessageBatchLimits.PayloadBytesMax + 1024;

    public const int ConnectionsMax = 1_000;

    /// <summary>All connections together must not take every place of the node's waiting readers.</summary>
    public const int SubscriptionsPerConnectionMax = 16;

    /// <summary>Messages of one answer to HISTORY.</summary>
    public const int HistoryMessagesMax = MessageBatchLimits.MessagesMax;

    /// <summary>Bytes of messages of one answer to HISTORY, more or less a page.</summary>
    public const int HistoryBytesMax = 64 * 1024 * 1024;

    /// <summary>Bytes of messages of an answer to HISTORY that are held at a time.</summary>
    public const int HistoryPageBytesMax = ApiLimits.AnswerBytesMax;

    /// <summary>
    /// Reads for one answer to HISTORY: each does bounded work, and finds little where a topic's messages are far between.
    /// </summary>
    public const int HistoryPagesMax = 32;

    /// <summary>How often a client that sends no more is looked after.</summary>
    public static readonly TimeSpan GoneCheckInterval = TimeSpan.FromSeconds(5);

    /// <summary>A line that was begun must end within this time.</summary>
    public static readonly TimeSpan LineTimeout = TimeSpan.FromSeconds(30);
}
