using System.Management.Automation;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>Converts a run to its ID. PowerShell would pass its text, which describes the run.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class RunTransformationAttribute : ArgumentTransformationAttribute
{
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) => Argument.Base(inputData) switch
    {
        RunSummary run => run.Id,
        ScheduleRun run => run.Id,
        _ => inputData,
    };
}
