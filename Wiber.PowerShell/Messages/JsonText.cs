using System.Collections;
using System.Dynamic;
using System.Management.Automation;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>The ToString method of objects that were read from JSON. It returns JSON, which includes a script's edits.</summary>
internal static class JsonText
{
    private static readonly PSCodeMethod Method = new(nameof(ToString), ((Func<PSObject, string>)Of).Method);

    /// <summary>An unchanged payload keeps its white space and escapes, so that an export has the stored bytes.</summary>
    private static readonly ConditionalWeakTable<object, Message> Sources = [];

    public static PSObject Attach(PSObject value)
    {
        value.Methods.Add(Method);
        return value;
    }

    /// <summary>Records the message of a whole payload.</summary>
    public static object? AttachSource(object? payload, Message source)
    {
        if (Argument.Base(payload) is JsonPayload custom)
        {
            custom.Source = source;
        }
        else if (Argument.Base(payload) is ICollection collection)
        {
            Sources.Add(collection, source);
        }

        return payload;
    }

    public static string Of(PSObject value)
    {
        object plain = value.BaseObject is PSCustomObject ? value : value.BaseObject;
        string current = Write(plain);
        Message? message = (plain as JsonPayload)?.Source ?? (Sources.TryGetValue(plain, out Message? found) ? found : null);
        if (message?.GetText() is not { } source || source == current)
        {
            return current;
        }

        using JsonDocument document = JsonDocument.Parse(source);
        return Write(ObjectReader.Read(document.RootElement)) == current ? source : current;
    }

    public static string Write(object? value) => Encoding.UTF8.GetString(new ObjectWriter().Write(value).Json);
}

/// <summary>
/// A payload that should be JSON, but cannot be read as objects. A string would return null for every property, and the message
/// would count as processed. An error at delivery would also block the scripts that only forward or save the payload.
/// </summary>
internal sealed class InvalidJson(string text, string reason) : DynamicObject
{
    /// <summary>The payload, for commands that save only properties, such as ConvertTo-Json.</summary>
    public string InvalidJsonText => text;

    internal string Problem => $"the payload cannot be read as JSON: {reason.TrimEnd('.')}";

    internal string Rejection => $"{Problem}. To read it anyway, call GetText() on the message";

    public override bool TryGetMember(GetMemberBinder binder, out object? result) => throw Error();

    public override bool TryGetIndex(GetIndexBinder binder, object[] indexes, out object? result) => throw Error();

    public override string ToString() => text;

    private InvalidDataException Error() => new(Rejection);
}
