using System.Management.Automation;

namespace Wiber.PowerShell.Parameters;

/// <summary>
/// Refuses a script block where one text is wanted. PowerShell would take what stands in it for that text, and nothing would be found.
/// </summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class NoScriptBlockAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) =>
        Argument.Unwrap(inputData) is ScriptBlock script
            ? throw new ArgumentTransformationMetadataException(
                $"This parameter does not accept a script block ({{{script}}}). To use a different value for each object, run the command "
                + "inside ForEach-Object { ... }")
            : inputData;
}
