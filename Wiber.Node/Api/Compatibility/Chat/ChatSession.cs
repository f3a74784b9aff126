using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Api.Compatibility.Chat;

/// <summary>
/// One client of the chat: what it says is stored in the topic <c>chat</c>, and what anyone says there, at whichever node, is
/// pushed to it from its login on, in the order of the log.
/// </summary>
internal sealed class ChatSession : ClientSession
{
    private const string Topic = "chat";

    private readonly RelayPublisher _relay;
    private readonly ChatReader _input;
    private readonly string _session = RandomNumberGenerator.GetHexString(16, lowercase: true);
    private long _count;
    private string? _name;

    public ChatSession(ClientConnection connection, SessionServices node, RelayPublisher relay)
        : base(connection, node, "add a token field to the login request")
    {
        _relay = relay;
        _input = new ChatReader(connection.Input, ChatLimits.ObjectTimeout, node.Limits.RequestBytes);
    }

    protected override async Task AnswerAllAsync()
    {
        while (await _input.ReadAsync(Ended) is { } request && await HandleAsync(request))
        {
            // Each is dealt with before the next one is read: what a client says keeps its order.
        }
    }

    protected override Task TellEndAsync(ProblemException reason) => AnswerAsync($"you are disconnected: {reason.Message}");

    /// <summary>Others who are still there are told, if the cluster can store it soon.</summary>
    protected override async Task LeaveAsync()
    {
        if (_name is null || Node.Stopping.IsCancellationRequested)
        {
            return;
        }

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(Node.Stopping);
        patience.CancelAfter(ChatLimits.FarewellTimeout);
        try
        {
            await StoreAsync(Notice($"{_name} has left the chat"), patience.Token).WaitAsync(patience.Token);
        }
        catch (Exception exception) when (exception is ProblemException or OperationCanceledException)
        {
            // A farewell is not worth more: nobody waits for it.
        }
    }

    /// <summary>Does what is asked; false if it was the last.</summary>
    private async Task<bool> HandleAsync(ChatRequest request)
    {
        switch (request)
        {
            case ChatRequest.Logout:
                return false;
            case ChatRequest.Refused refused:
                await AnswerAsync(refused.Reason);
                return await GoOnAsync(refused.IsLast);
            case ChatRequest.Login login when _name is null:
                return await TryAsync("you are not logged in", () => LogInAsync(login));
            case ChatRequest.Login:
                await AnswerAsync($"you are already logged in as {_name}");
                return true;
            case ChatRequest.Say when _name is null:
                await AnswerAsync("log in first: {\"type\": \"login\", \"sender\": \"your name\"}");
                return true;
            case ChatRequest.Say say:
                OutgoingMessage message = OutgoingMessage.Text(say.Content) with { Sender = _name, Timestamp = say.Timestamp };
                return await TryAsync("your message may not have been stored", () => StoreAsync(message, Ended));
            default:
                throw new ArgumentException("internal error: unknown chat request type", nameof(request));
        }
    }

    /// <summary>Does something that the cluster may not be able to do now; the client is told, and may try again.</summary>
    private async Task<bool> TryAsync(string failure, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (ProblemException exception)
        {
            await AnswerAsync($"{failure}: {exception.Message}");
        }

        return true;
    }

    private async Task LogInAsync(ChatRequest.Login login)
    {
        string name = login.Name;
        await Access.LogInAsync(login.Token, Ended);
        Node.Admission.Require(new Operation(Access.Caller, ClientAction.Publish, Topic));
        Node.Admission.Require(new Operation(Access.Caller, ClientAction.ReadTopic, Topic));
        MessageSource source = OpenEnd(Topic);
        _name = name;
        Connection.Client?.Name = name;
        await AnswerAsync($"Welcome, {name}!");
        Push(source, messages => Connection.WriteAsync([.. messages.Where(IsForIt)], ChatText.Write, Ended));
        await StoreAsync(Notice($"{name} has joined the chat"), Ended);
    }

    private OutgoingMessage Notice(string text) => OutgoingMessage.Text(text) with
    {
        Sender = _name,
        Headers = new Dictionary<string, string> { [ChatNotice.Header] = _session },
    };

    private Task StoreAsync(OutgoingMessage message, CancellationToken cancellationToken) =>
        _relay.PublishAsync(
            Topic, message with { Id = $"chat_{_session}_{_count++}" }, Access, cancellationToken);

    /// <summary>Who came need not be told that he came.</summary>
    private bool IsForIt(StoredMessage stored) => ChatNotice.FindSession(stored.Open()) != _session;

    private Task AnswerAsync(string content)
    {
        long nowUs = Node.Clock.Read().TimeUs;
        return Connection.WriteAsync(
            [content], (output, text) => ChatText.WriteSystem(output, text, nowUs), Ended);
    }
}

/// <summary>The bounds of the chat protocol.</summary>
internal static class ChatLimits
{
    /// <summary>Bytes of an object that a client sends.</summary>
    public const int ObjectBytesMax = 64 * 1024;

    /// <summary>How deep it may be nested; what the protocol knows is flat.</summary>
    public const int DepthMax = 8;

    /// <summary>Bytes of a name.</summary>
    public const int NameBytesMax = 256;

    public const int ConnectionsMax = 1_000;

    /// <summary>An object that was begun must end within this time.</summary>
    public static readonly TimeSpan ObjectTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Who is gone is told to the others within this time, or not at all.</summary>
    public static readonly TimeSpan FarewellTimeout = TimeSpan.FromSeconds(5);
}

/// <summary>Marks the messages that tell who came and who left.</summary>
internal static class ChatNotice
{
    /// <summary>The header of such a message; its value is the session that it is about, which is not told itself.</summary>
    public const string Header = "wiber-chat-session";

    private static readonly byte[] HeaderUtf8 = Encoding.UTF8.GetBytes(Header);

    /// <summary>Whether a message is one.</summary>
    public static bool IsIn(in MessageView message) => FindSession(message) is not null;

    /// <summary>The session that a message is about; nothing if somebody said it.</summary>
    public static string? FindSession(in MessageView message)
    {
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            if (headers.Name.SequenceEqual(HeaderUtf8))
            {
                return Encoding.UTF8.GetString(headers.Value);
            }
        }

        return null;
    }
}
