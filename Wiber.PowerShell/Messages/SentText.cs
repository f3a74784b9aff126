using System.Collections.ObjectModel;
using System.Management.Automation;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// The ToString method of a value that was restored from text. Without a format, it returns that text, which scripts that were
/// written for a string expect. PowerShell bypasses it when it converts a .NET object to [string].
/// </summary>
internal sealed class SentText : PSMethodInfo
{
    private readonly object _value;
    private readonly string _text;

    private SentText(object value, string text)
    {
        (_value, _text) = (value, text);
        SetMemberName(nameof(ToString));
    }

    public override PSMemberTypes MemberType => PSMemberTypes.CodeMethod;

    public override string TypeNameOfValue => typeof(string).FullName!;

    /// <summary>The -f operator passes its format only to a method that has overloads.</summary>
    public override Collection<string> OverloadDefinitions =>
        ["string ToString()", "string ToString(string format, System.IFormatProvider provider)"];

    public static PSObject Attach(object value, string text)
    {
        var wrapped = PSObject.AsPSObject(value);
        wrapped.Methods.Add(new SentText(wrapped.BaseObject, text));
        return wrapped;
    }

    /// <summary>Returns the text that a value was restored from, or null.</summary>
    public static string? Find(object? value) =>
        value is null ? null : (PSObject.AsPSObject(value).Methods[nameof(ToString)] as SentText)?._text;

    public override PSMemberInfo Copy() => new SentText(_value, _text);

    public override object Invoke(params object?[] arguments) => (_value, Array.ConvertAll(arguments, Argument.Base)) switch
    {
        (IFormattable value, [IFormatProvider provider]) => value.ToString(null, provider),
        (IFormattable value, [string { Length: > 0 } format, .. var rest]) =>
            value.ToString(format, rest.FirstOrDefault() as IFormatProvider),
        _ => _text,
    };
}
