using System.Management.Automation;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Parameters;

/// <summary>
/// Converts a filter's value to the text that a sender writes for it. PowerShell's own conversion drops the fraction of a second, the last
/// digits of a double, and the escapes of an address.
/// </summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class TextTransformationAttribute : ArgumentTransformationAttribute
{
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) =>
        Argument.Base(inputData) is DateTime or DateTimeOffset or TimeOnly or double or float or Uri ? Scalars.ToText(inputData) : inputData;
}
