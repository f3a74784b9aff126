using System.Globalization;
using Wiber.Platform;

namespace Wiber.Admin.Services;

/// <summary>Runs a temporary task of the Windows Task Scheduler once. Unlike a replaced task, it has no result of an earlier run.</summary>
/// <param name="scheduler">Runs schtasks.exe, and returns its output.</param>
/// <param name="pollInterval">The time between two queries.</param>
internal sealed class TaskTrial(Func<string[], CancellationToken, Task<string>> scheduler, TimeSpan pollInterval)
{
    // SCHED_S_TASK_RUNNING, SCHED_S_TASK_HAS_NOT_RUN and SCHED_S_TASK_QUEUED.
    private const int Running = 0x41301;
    private const int HasNotRun = 0x41303;
    private const int Queued = 0x41325;

    /// <summary>The column "Last Result". The headers and the status are localized.</summary>
    private const int ResultColumn = 6;

    private const int StartPollsMax = 120;

    /// <summary>Returns the exit code of the task's program, or the HRESULT of a failed start.</summary>
    /// <exception cref="SetupException">The scheduler failed, or did not start the task.</exception>
    public async Task<int> RunAsync(string prefix, string definitionFile, CancellationToken cancellationToken)
    {
        string name = $"{prefix}-{Guid.NewGuid():N}";
        await scheduler(["/create", "/tn", name, "/xml", definitionFile], CancellationToken.None).ConfigureAwait(false);
        try
        {
            await scheduler(["/run", "/tn", name], cancellationToken).ConfigureAwait(false);
            for (int polls = 0; polls < StartPollsMax;)
            {
                await Task.Delay(pollInterval, TimeProvider.System, cancellationToken).ConfigureAwait(false);
                int result = ReadResult(await scheduler(["/query", "/tn", name, "/v", "/fo", "csv", "/nh"], cancellationToken).ConfigureAwait(false));
                if (result is not (Running or HasNotRun or Queued))
                {
                    return result;
                }

                polls += result == Running ? 0 : 1;
            }

            throw new SetupException($"the Task Scheduler did not start {name}; see its log in the Event Viewer");
        }
        catch (OperationCanceledException)
        {
            // Deleting a task does not stop its program. Ending it fails if it is not running.
            await ((Task)scheduler(["/end", "/tn", name], CancellationToken.None)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
        finally
        {
            await scheduler(["/delete", "/tn", name, "/f"], CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static int ReadResult(string row) =>
        long.TryParse(row.Split("\",\"").ElementAtOrDefault(ResultColumn), CultureInfo.InvariantCulture, out long result)
            ? unchecked((int)result)
            : throw new SetupException($"the Task Scheduler reported no result: {row}");
}
