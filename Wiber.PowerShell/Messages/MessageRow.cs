using System.Buffers;
using System.Collections;
using System.Management.Automation;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// An object with properties: one that says itself what goes with its payload, such as a message or a row of a table with a column
/// Payload, or one that is a payload as a whole. In the header of a table people also write "Content-Type" and "Key ".
/// </summary>
internal sealed class MessageRow
{
    private const string PayloadName = "Payload";

    private static readonly SearchValues<char> Separators = SearchValues.Create(" \t\r\n\u00A0_-");

    /// <summary>What a message takes from an object.</summary>
    private static readonly HashSet<string> Parts = new(StringComparer.OrdinalIgnoreCase)
    {
        PayloadName,
        nameof(Message.Topic),
        nameof(Message.Id),
        nameof(Message.Key),
        nameof(Message.Sender),
        nameof(Message.Recipient),
        nameof(Message.ContentType),
        nameof(Message.Headers),
        nameof(Message.HeaderList),
        nameof(Message.ClientTimestamp),
        ConditionArgument.Parameter,
    };

    /// <summary>What a stored message says of where it is, and a job of where it ran. The copy has its own place.</summary>
    private static readonly HashSet<string> Origin = new(
        [
            .. Parts,
            .. ((Type[])[typeof(WiberGroupMessage), typeof(WiberDeadLetter), typeof(WiberDelayedMessage)])
                .SelectMany(type => type.GetProperties(), (_, property) => property.Name),
            nameof(Message.Hlc),
            nameof(Message.TimestampBoundMs),
            nameof(Message.CorrectedBoundMs),
            "Value",
            "RunspaceId",
            "PSComputerName",
            "PSShowComputerName",
            "PSSourceJobInstanceId",
        ],
        StringComparer.OrdinalIgnoreCase);

    private readonly PSObject _whole;

    /// <summary>For each of the <see cref="Properties"/>, its name, or that of the field which it spells with separators.</summary>
    private readonly string[]? _names;

    private MessageRow(PSObject whole, PropertyLister lister)
    {
        _whole = whole;
        if (whole.BaseObject is PSCustomObject)
        {
            Properties = lister.List(whole);
            _names = Array.ConvertAll(Properties, property => property.Name);
            for (int i = 0; i < _names.Length; i++)
            {
                // Names that differ only in their spelling must not merge.
                if (FindPart(_names[i]) is { } part && !Has(part))
                {
                    _names[i] = part;
                }
            }
        }

        // A job has only the start of its payload.
        HasPayload = whole.BaseObject is not Jobs.WiberJob && Find(PayloadName) is not null;
    }

    /// <summary>The properties of a custom object, otherwise null, because those of other objects can be costly.</summary>
    public PSPropertyInfo[]? Properties { get; }

    /// <summary>True if it says what is its payload; else it is the payload.</summary>
    public bool HasPayload { get; }

    /// <summary>
    /// The payload; an empty text for none, unless this is what is left of a stored message, whose payload was null then.
    /// CSV has an empty cell for a tombstone, which only its Preview identifies.
    /// </summary>
    public object Payload => this[PayloadName] is null && Argument.Base(this[nameof(WiberMessage.Preview)]) is WiberMessage.NullPreview
        ? DBNull.Value
        : Find(PayloadName)?.Value ?? (Find(nameof(Message.Offset)) is null ? "" : DBNull.Value);

    /// <summary>The received message that this object is, or from which Select-Object copied it; null if that is unknown.</summary>
    public Message? Original => (_whole.BaseObject as WiberMessage)?.Stored
        ?? (HasPayload ? Argument.Base(this[nameof(Message.HeaderList)]) as HeaderCollection : null)?.Original;

    /// <summary>Whether this is a message after Select-Object * or an export, which repeats its payload and its headers.</summary>
    public bool IsFullCopy => _names is not null && Has(nameof(WiberMessage.HybridTime)) && Has(nameof(WiberMessage.ReplyBefore));

    /// <summary>True for an empty line of a table with payloads.</summary>
    public bool IsEmptyLine => HasPayload && IsBlank && Argument.Base(Payload) is "";

    /// <summary>Whether it is a row of several columns that are all empty.</summary>
    public bool IsBlank => Properties?.Length > 1 && Properties.All(cell => Argument.Base(cell.Value) is null or "") && HasOnlyBlankCells;

    /// <summary>Whether it is a row whose cells have at most white space. An object that has only nulls is not a row of text.</summary>
    public bool HasOnlyBlankCells => Properties is not null
        && Array.TrueForAll(Properties, cell => Argument.Base(cell.Value) switch
        {
            string text => string.IsNullOrWhiteSpace(text),
            var other => other is null,
        })
        && Array.Exists(Properties, cell => cell.Value is not null);

    /// <summary>The name of a single column of text that was not chosen with Select-Object, otherwise null.</summary>
    public string? OnlyColumn =>
        Properties is [{ Value: null or string } only] && !_whole.TypeNames.Any(name => name.StartsWith("Selected.", StringComparison.Ordinal))
            ? only.Name
            : null;

    /// <summary>A part of the message. An empty cell says nothing.</summary>
    public object? this[string name] =>
        Find(name)?.Value is { } value && !(_names is not null && Argument.Base(value) is "") ? value : null;

    /// <summary>The properties of an object; null for what has none that matter: texts, numbers, lists.</summary>
    public static MessageRow? Of(object? input, PropertyLister lister) =>
        Scalars.Unwrap(input) is null or string or ValueType or IEnumerable ? null : new MessageRow(PSObject.AsPSObject(input), lister);

    /// <summary>Returns the properties that are neither a field nor, in a copy of a stored message, its position.</summary>
    /// <param name="topic">The destination. A Topic property that names another one is data.</param>
    public IEnumerable<string> FindRest(string? topic)
    {
        if (_whole.BaseObject is WiberMessage)
        {
            return AddedProperties.Of(_whole).Select(property => property.Name).Where(name => !Parts.Contains(name));
        }

        IEnumerable<string> names = _names ?? _whole.Properties.Select(property => property.Name);
        if ((Has(nameof(Message.Topic)) && Has(nameof(Message.Offset)))
            || _whole.TypeNames[0].Contains($"Selected.{typeof(WiberMessage).Namespace}.Wiber", StringComparison.Ordinal))
        {
            return names.Where(name => !Origin.Contains(name));
        }

        IEnumerable<string> rest = names.Where(name => !Parts.Contains(name));
        return this[nameof(Message.Topic)] is { } own && $"{own}" != topic ? rest.Prepend(nameof(Message.Topic)) : rest;
    }

    public bool Has(string name) => Find(name) is not null;

    /// <summary>Returns the value of a property, even if it is empty.</summary>
    public object? Value(string name) => Find(name)?.Value;

    /// <summary>The part that a name means with spaces and hyphens; null if it means none.</summary>
    private static string? FindPart(string written)
    {
        if (!written.AsSpan().ContainsAny(Separators))
        {
            return null;
        }

        string plain = string.Concat(written.Where(each => !Separators.Contains(each)));
        return Parts.Contains(plain) ? plain : null;
    }

    private PSPropertyInfo? Find(string name)
    {
        if (_names is null)
        {
            return _whole.Properties[name];
        }

        for (int i = 0; i < _names.Length; i++)
        {
            if (_names[i].Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return Properties![i];
            }
        }

        return null;
    }
}
