using System.Runtime.InteropServices;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Commits when the whole pipeline has ended without an error. The only code of a cmdlet that runs after the end blocks of later
/// commands is its Dispose method.
/// </summary>
internal sealed class DeferredCommit(WiberCommand cmdlet, CommitGuard guard)
{
    private readonly nint _exceptionAtStart = Marshal.GetExceptionPointers();
    private readonly object? _exitCodeAtStart = cmdlet.GetVariableValue("global:LASTEXITCODE");
    private readonly PipelineStage[] _stages = [.. EngineInternals.FindStages(cmdlet.CommandRuntime).Where(each => !each.IsOuter)];

    /// <summary>Whether the cmdlet has written all of its messages, so that the end blocks of later commands run.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Commits, or writes an error unless another one has ended the pipeline. Call it from Dispose.</summary>
    public void Finish(IEnumerable<GroupConsumer> consumers)
    {
        if (!HasEnded || EngineInternals.HasFailed(cmdlet.CommandRuntime))
        {
            return;
        }

        string? problem = guard.FindProblem() ?? FindLateProblem();
        try
        {
            if (problem is null)
            {
                Task.Run(() => Task.WhenAll(consumers.Select(each => each.CommitAsync()))).GetAwaiter().GetResult();
                return;
            }
        }
        catch (Exception error) when (error is WiberApiException or CommandException or ArgumentException)
        {
            problem = error.Message;
        }

        Failure failure = CommitGuard.NotCommitted;
        cmdlet.TellFromDispose(new CommandException(failure, $"the messages were not committed, because {problem}"), failure);
    }

    /// <summary>PowerShell records a failure in the end block of a cmdlet, but not in that of a simple function.</summary>
    private string? FindLateProblem()
    {
        nint exception = Marshal.GetExceptionPointers();
        if (exception != 0 && exception != _exceptionAtStart)
        {
            return "break or continue ended the pipeline";
        }

        // A block can have turned off the error for the pipeline's own program. Each assignment boxes the code again.
        object? exitCode = cmdlet.GetVariableValue("global:LASTEXITCODE");
        if (_stages.Any(each => each.IsProgram) && exitCode is int and not 0 && !ReferenceEquals(exitCode, _exitCodeAtStart))
        {
            return $"a program exited with {exitCode}";
        }

        if (cmdlet.GetVariableValue("?") is false && _stages.Any(each => each.Cmdlet is null))
        {
            return "the last statement of the pipeline failed";
        }

        return guard.Prompter is { } command ? $"the prompt of {command} may have been declined; use -ManualCommit" : null;
    }
}
