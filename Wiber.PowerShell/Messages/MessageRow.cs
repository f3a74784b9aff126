using System.Collections;
using System.Management.Automation;
using System.Text.RegularExpressions;
using Wiber.Client.Api;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// An object with properties: one that says itself what goes with its payload, such as a message or a row of a table with a column
/// Payload, or one that is a payload as a whole. In the header of a table people also write "Content-Type" and "Key ".
/// </summary>
internal sealed partial class MessageRow
{
    private const string PayloadName = "Payload";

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

    /// <summary>The properties of a custom object, such as a row of a table; null for another one, which may have costly ones.</summary>
    private readonly (string Name, PSPropertyInfo Property)[]? _cells;

    private MessageRow(PSObject whole)
    {
        _whole = whole;
        if (whole.BaseObject is PSCustomObject)
        {
            Properties = ObjectWriter.ListProperties(whole);
            _cells = Array.ConvertAll(Properties, property => (property.Name, property));
            for (int i = 0; i < _cells.Length; i++)
            {
                // Names that differ only in their spelling must not merge.
                if (FindPart(_cells[i].Name) is { } part && whole.Properties[part] is null && !Has(part))
                {
                    _cells[i].Name = part;
                }
            }
        }

        // A job has only the start of its payload.
        HasPayload = whole.BaseObject is not Jobs.WiberJob && Find(PayloadName) is not null;
    }

    /// <summary>The properties of a custom object, otherwise null. Listing them is the most expensive part of sending it.</summary>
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
    public bool IsFullCopy => _cells is not null && Has(nameof(WiberMessage.HybridTime)) && Has(nameof(WiberMessage.ReplyBefore));

    /// <summary>True for an empty line of a table with payloads.</summary>
    public bool IsEmptyLine => HasPayload && IsBlank && Argument.Base(Payload) is "";

    /// <summary>Whether it is a row of several columns that are all empty.</summary>
    public bool IsBlank => Properties?.Length > 1 && Properties.All(cell => Argument.Base(cell.Value) is null or "") && HasOnlyBlankCells;

    /// <summary>Whether it is a row whose cells have at most white space. An object that has only nulls is not a row of text.</summary>
    public bool HasOnlyBlankCells => Properties is not null
        && Properties.All(cell => Argument.Base(cell.Value) is var value && (value is null || (value is string text && text.Trim() == "")))
        && Properties.Any(cell => cell.Value is not null);

    /// <summary>The name of a single column of text; null if there are more, or it is something else.</summary>
    public string? OnlyColumn => Properties is [{ Value: null or string } only] ? only.Name : null;

    /// <summary>A part of the message. An empty cell says nothing.</summary>
    public object? this[string name] =>
        Find(name)?.Value is { } value && !(_cells is not null && Argument.Base(value) is "") ? value : null;

    /// <summary>The properties of an object; null for what has none that matter: texts, numbers, lists.</summary>
    public static MessageRow? Of(object? input) =>
        Argument.Base(input) is null or string or ValueType or IEnumerable ? null : new MessageRow(PSObject.AsPSObject(input));

    /// <summary>Returns the properties that are neither a field nor, in a copy of a stored message, its position.</summary>
    /// <param name="topic">The destination. A Topic property that names another one is data.</param>
    public IEnumerable<string> FindRest(string? topic)
    {
        if (_whole.BaseObject is WiberMessage)
        {
            return AddedProperties.Of(_whole).Select(property => property.Name).Where(name => !Parts.Contains(name));
        }

        IEnumerable<string> names = _cells?.Select(cell => cell.Name) ?? _whole.Properties.Select(property => property.Name);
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
        string plain = Separators().Replace(written, "");
        return plain.Length < written.Length && Parts.Contains(plain) ? plain : null;
    }

    [GeneratedRegex(@"[\s_-]")]
    private static partial Regex Separators();

    private PSPropertyInfo? Find(string name)
    {
        foreach ((string cell, PSPropertyInfo property) in _cells ?? [])
        {
            if (cell.Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return property;
            }
        }

        return _cells is null ? _whole.Properties[name] : null;
    }
}
