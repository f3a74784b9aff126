using System.Collections;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Finds the first attempt of a handler during which the environment changes, because all jobs of the process share it. Thread-safe.
/// </summary>
internal sealed class EnvironmentWatch
{
    /// <summary>A comparison costs more than an empty attempt, so after this many, it takes samples.</summary>
    private const int ComparedAttemptsMin = 1_000;
    private const int SampleIntervalMs = 10;

    private long _attempts;
    private long _nextSample;
    private int _hasWarned;

    /// <summary>Returns the environment before an attempt, or null if the attempt is not compared.</summary>
    public IDictionary? Mark()
    {
        long now = Environment.TickCount64;
        if (_hasWarned == 1 || (Interlocked.Increment(ref _attempts) > ComparedAttemptsMin && now < _nextSample))
        {
            return null;
        }

        _nextSample = now + SampleIntervalMs;
        return Environment.GetEnvironmentVariables();
    }

    /// <summary>Returns the handler's one warning, or null. It omits the value, which may be a secret.</summary>
    public string? DescribeChange(IDictionary before)
    {
        IDictionary after = Environment.GetEnvironmentVariables();

        // PowerShell itself sets PSModulePath when it opens a runspace.
        return after.Keys.Cast<string>().Concat(before.Keys.Cast<string>())
                .FirstOrDefault(name => !Equals(before[name], after[name]) && name != "PSModulePath") is { } changed
            && Interlocked.Exchange(ref _hasWarned, 1) == 0
                ? $"The environment variable {changed} changed while the handler ran. All jobs of this process, and their programs, share "
                    + "it. To give each attempt its own environment, add -Isolated to Register-WiberHandler."
                : null;
    }
}
