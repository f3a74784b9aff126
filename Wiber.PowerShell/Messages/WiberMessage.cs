using System.ComponentModel;
using System.Dynamic;
using System.Linq.Expressions;
using System.Management.Automation;
using System.Runtime.CompilerServices;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Messages;

/// <summary>A stored message. A property that it lacks is read from its payload, so that $_.Total is $_.Payload.Total.</summary>
[TypeConverter(typeof(MessageRevival))]
public class WiberMessage : IDynamicMetaObjectProvider
{
    internal const string NullPreview = "(null)";

    private const int PreviewCharsMax = 200;

    private HeaderTable? _headers;
    private StrongBox<object?>? _payload;

    internal WiberMessage(Message message, bool asJson, string config)
    {
        Stored = message;
        AsJson = asJson;
        Config = config;
    }

    /// <summary>The topic.</summary>
    public string Topic => Stored.Topic;

    /// <summary>The partition within the topic.</summary>
    public int Partition => Stored.Partition;

    /// <summary>The place within the partition.</summary>
    public long Offset => Stored.Offset;

    /// <summary>The message's id: its sender's, or one that the node gave it.</summary>
    public string? Id => Stored.Id;

    /// <summary>True if the sender assigned an ID that has the form of a generated one, such as 4711.1.</summary>
    public bool IdIsExplicit => Stored.IdIsExplicit;

    /// <summary>The key by which its sender sorted it: text as a string, anything else as bytes; null if it has none.</summary>
    public object? Key => (object?)Stored.Key ?? Stored.KeyBytes?.ToArray();

    /// <summary>Who sent it, or null.</summary>
    public string? Sender => Stored.Sender;

    /// <summary>Whom it is for, or null.</summary>
    public string? Recipient => Stored.Recipient;

    /// <summary>
    /// The payload: JSON as objects, other text as a string or as the type that was sent, and anything else as bytes; null for a tombstone.
    /// An object's string form is its JSON. Send-WiberMessage sends the current value.
    /// </summary>
    public object? Payload
    {
        get
        {
            if (_payload is null)
            {
                // Parsed on first use. Parallel blocks must get the same object, or an edit could be lost.
                Interlocked.CompareExchange(ref _payload, new(ReadPayload()), null);
            }

            object? payload = _payload.Value;
            MayBeEdited |= Argument.Base(payload) is not (string or ValueType);
            return payload;
        }

        set => (_payload, MayBeEdited) = (new(value), true);
    }

    /// <summary>Media type of the payload; null means text.</summary>
    public string? ContentType => Stored.ContentType;

    /// <summary>Its headers. Of a name that it has several times, the last value that is text.</summary>
    public IReadOnlyDictionary<string, string> Headers => _headers ??= new HeaderTable(Stored.Headers?.AsEnumerable() ?? []);

    /// <summary>All its headers in their order, also where names repeat or values are null or bytes.</summary>
    public IReadOnlyList<WiberHeader> HeaderList => new HeaderCollection(Stored, _headers);

    /// <summary>When the leader accepted it.</summary>
    public DateTimeOffset? Timestamp => Stored.Timestamp;

    /// <summary>Of a request: until when somebody waits for the answer. Null if nobody does, or it is not said.</summary>
    public DateTimeOffset? ReplyBefore => ReplyAddress.Find(Stored)?.Deadline;

    /// <summary>The time its sender gave it, or null.</summary>
    public DateTimeOffset? ClientTimestamp => Stored.ClientTimestamp;

    /// <summary>
    /// The sender's time, corrected by what it said of its clock; as it is if it said nothing; the leader's if it gave none.
    /// </summary>
    public DateTimeOffset? CorrectedTimestamp => Stored.CorrectedTimestamp;

    /// <summary>True, with -Order Timestamp, if one that belongs behind it had been given out before it came.</summary>
    public bool Late => Stored.Late is true;

    /// <summary>Hybrid logical clock of the message as the node wrote it: microseconds since 1970, a dot, a count.</summary>
    public string? HybridTime => Stored.Hlc?.ToString();

    /// <summary>Term of the leader that accepted it.</summary>
    public long? Term => Stored.Term;

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; }

    internal Message Stored { get; }

    /// <summary>Whether text is parsed as JSON.</summary>
    internal bool AsJson { get; }

    /// <summary>Whether the payload was assigned, or a script has had the chance to edit it in place.</summary>
    internal bool MayBeEdited { get; private set; }

    /// <summary>The beginning of the payload on one line, without what would disturb a terminal.</summary>
    public string Preview
    {
        get
        {
            Message current = MessageEdits.ApplyPayload(this);
            string text = current.IsPayloadNull ? NullPreview
                : current.Encoding == "base64" ? $"{current.GetStoredPayload().Length} bytes"
                : current.GetText();
            return TerminalText.Escape(text.Length > PreviewCharsMax ? text[..PreviewCharsMax] + "…" : text);
        }
    }

    /// <summary>The payload's bytes.</summary>
    public byte[] GetBytes() => MessageEdits.ApplyPayload(this).GetBytes();

    /// <summary>The payload as text: text itself, JSON as it was written, anything else as its base64.</summary>
    public string GetText() => MessageEdits.ApplyPayload(this).GetText();

    /// <summary>The payload as text.</summary>
    public override string ToString() => GetText();

    DynamicMetaObject IDynamicMetaObjectProvider.GetMetaObject(Expression parameter) => new MessageMetaObject(parameter, this);

    /// <exception cref="MethodException">The running script would change a date. PowerShell hides the other exceptions of a getter.</exception>
    private object? ReadPayload()
    {
        object? payload = PayloadReader.Read(Stored, AsJson);
        string? problem = TypesHeader.HasDates(Stored) ? ParsedDates.FindProblem(payload, ParsedDates.RunningScript) : null;
        return problem is null ? payload : throw new MethodException(problem);
    }
}

/// <summary>A message that was received as a member of a consumer group.</summary>
public sealed class WiberGroupMessage : WiberMessage
{
    private readonly Action? _commit;

    internal WiberGroupMessage(
        Message message, bool asJson, string config, string group, string member, Action? commit)
        : base(message, asJson, config)
    {
        Group = group;
        Member = member;
        _commit = commit;
    }

    /// <summary>The group.</summary>
    public string Group { get; }

    /// <summary>The member that received it.</summary>
    public string Member { get; }

    /// <summary>The number of this attempt, starting at 1.</summary>
    public int Attempt => Math.Max(1, Stored.Attempt);

    /// <summary>
    /// For a job that was started with -After, the outcome and counts of the run that it waited for; otherwise null.
    /// </summary>
    public RunSummary? Run => Stored.Run;

    /// <summary>Whether the message belongs to a dry run.</summary>
    internal bool IsPreview { get; init; }

    /// <summary>
    /// Postpones this job of a queue: instead of being acknowledged, it runs again after the delay, without using an attempt. The
    /// script block continues, so return after the call. With -ManualCommit, call it instead of Commit().
    /// </summary>
    /// <param name="delay">A TimeSpan, a number of seconds, or a duration such as 5m.</param>
    /// <exception cref="InvalidOperationException">The message is not a running job of a queue.</exception>
    public void Postpone(object delay)
    {
        TimeSpan duration = DurationTransformationAttribute.Read(Argument.Unwrap(delay));
        if (!IsPreview)
        {
            Stored.Postpone(duration);
            _commit?.Invoke();
        }
    }

    /// <summary>
    /// Fails this job of a queue without further attempts, which dead-letters it. The script block continues, so return after the call.
    /// With -ManualCommit, call it instead of Commit().
    /// </summary>
    /// <param name="reason">The job's last error.</param>
    /// <exception cref="InvalidOperationException">The message is not a running job of a queue.</exception>
    public void FailPermanently(string reason)
    {
        if (!IsPreview)
        {
            Stored.FailPermanently(reason);
            _commit?.Invoke();
        }
    }

    /// <summary>
    /// Finishes only this message. Requires Receive-WiberMessage -ManualCommit. A group advances to the first unfinished message of the
    /// partition. In a queue, it must be called before the pipeline ends.
    /// </summary>
    /// <exception cref="InvalidOperationException">The cmdlet commits by itself.</exception>
    /// <exception cref="WiberApiException">Refused, or not confirmed in time; it may be said again.</exception>
    public void Commit()
    {
        if (_commit is null)
        {
            throw new InvalidOperationException(
                "Commit() requires Receive-WiberMessage -ManualCommit; otherwise messages are committed automatically");
        }

        _commit();
    }
}

/// <summary>A message that waits for its time, as it lies in the topic wiber.delayed. Remove it to cancel its delivery.</summary>
public sealed class WiberDelayedMessage : WiberMessage
{
    private readonly PlannedDelivery _planned;

    internal WiberDelayedMessage(PlannedDelivery planned, Message message, bool asJson, string config)
        : base(message, asJson, config) => _planned = planned;

    /// <summary>When it is delivered.</summary>
    public DateTimeOffset DeliverAt => _planned.Time;

    /// <summary>The topic that it goes to.</summary>
    public string DeliverTo => _planned.Topic;
}

/// <summary>Where a message that was sent is stored.</summary>
public class WiberSendResult
{
    private readonly PublishAnswer _answer;

    internal WiberSendResult(PublishAnswer answer, string config)
    {
        _answer = answer;
        Config = config;
    }

    /// <summary>The topic.</summary>
    public string Topic => _answer.Topic;

    /// <summary>The partition within the topic.</summary>
    public int Partition => _answer.Partition;

    /// <summary>The place within the partition; null if it was acknowledged before it had one, as -Acks asked.</summary>
    public long? Offset => _answer.Offset;

    /// <summary>The message's id: the given one, or one that the node gave it.</summary>
    public string? Id => _answer.Id;

    /// <summary>True if a message with this id was there before; nothing new is stored.</summary>
    public bool Duplicate => _answer.Duplicate;

    /// <summary>Whether it is a duplicate of a cancelled job, and therefore will not run.</summary>
    public bool Cancelled => _answer.Cancelled;

    /// <summary>Whether an earlier message has its ID and another payload, so that the new payload is discarded.</summary>
    public bool PayloadDiffers => _answer.PayloadDiffers;

    /// <summary>When the leader accepted it.</summary>
    public DateTimeOffset? Timestamp => _answer.Timestamp;

    /// <summary>When it is delivered; null if it is there already. Until then it waits where this says, and can be removed there.</summary>
    public DateTimeOffset? DeliverAt => _answer.DeliverAt;

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; }
}

/// <summary>Where a message that was sent waits for its time: shown with that.</summary>
public sealed class WiberDelayedResult : WiberSendResult
{
    internal WiberDelayedResult(PublishAnswer answer, string config)
        : base(answer, config)
    {
    }
}
