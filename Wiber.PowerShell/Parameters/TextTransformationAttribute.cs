using System.Globalization;
using System.Management.Automation;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Parameters;

/// <summary>
/// Converts a time to ISO 8601 where a message has text. PowerShell's conversion drops the fraction of a second, so distinct times
/// would become one ID or key.
/// </summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class TextTransformationAttribute : ArgumentTransformationAttribute
{
    /// <summary>Converts the value of a message's field to text.</summary>
    public static string Read(object? value) => FormatTime(value) ?? OpaqueValues.ToText(value);

    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) => FormatTime(inputData) ?? inputData;

    private static string? FormatTime(object? value) =>
        Argument.Base(value) is (DateTime or DateTimeOffset or TimeOnly) and IFormattable time
            ? time.ToString("o", CultureInfo.InvariantCulture)
            : null;
}
