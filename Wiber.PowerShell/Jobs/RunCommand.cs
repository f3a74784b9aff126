using System.Management.Automation;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>The base class of the cmdlets that act on given jobs, or on a whole run.</summary>
public abstract class RunCommand : JobCommand
{
    /// <summary>
    /// Selects a run: a schedule's name for its latest run, an ID from its RecentRuns, or a parent job.
    /// </summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Run))]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [RunTransformation]
    public string? Run { get; set; }

    internal override void ProcessInput()
    {
        if (Run is null)
        {
            base.ProcessInput();
        }
        else
        {
            Run = Piped?.Message is { } piped ? throw piped.Reject("-Run would search all queues") : JobSearch.ResolveRun(this, Run);
            ProcessRun(ConnectToLeader());
        }
    }

    private protected abstract void ProcessRun(ClusterConnection connection);
}
