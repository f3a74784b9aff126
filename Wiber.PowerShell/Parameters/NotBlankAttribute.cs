using System.Management.Automation;

namespace Wiber.PowerShell.Parameters;

/// <summary>Rejects null and blank text for a number. PowerShell converts an empty cell to 0 before it validates the value.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class NotBlankAttribute : ArgumentTransformationAttribute
{
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) =>
        string.IsNullOrWhiteSpace(LanguagePrimitives.ConvertTo<string>(inputData))
            ? throw new ArgumentTransformationMetadataException("The argument is null or empty. Specify a number.")
            : inputData;
}
