using Wiber.Protocol.Text;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming;

/// <summary>
/// Runs one attempt of a handler and decides its outcome. Every front end reaches its handler through this class, so the rule is the
/// same for programs, script blocks and delegates: only a handler that returns has succeeded.
/// </summary>
internal sealed class HandlerInvoker(Func<Message, CancellationToken, Task> handle, TimeSpan? ownLimit, TimeProvider time)
{
    /// <summary>How to change the time limit of a queue's policy.</summary>
    public string PolicyRemedy { get; init; } = Remedies.ChangeTimeLimit;

    /// <summary>
    /// Returns null if the handler succeeded, and the error if it failed. If <paramref name="abort"/> interrupted the handler, its
    /// exception propagates: the attempt is neither committed nor counted.
    /// </summary>
    public async ValueTask<AttemptError?> InvokeAsync(Message message, CancellationToken abort)
    {
        TimeSpan? timeLimit = ownLimit == Timeout.InfiniteTimeSpan ? null : ownLimit ?? message.Job?.PolicyTimeLimit;
        using AttemptTimer? limit = timeLimit is null ? null : new AttemptTimer(timeLimit.Value, time, new LinkedTimeout(time, abort));
        message.Timer = limit;
        try
        {
            await handle(message, limit?.Token ?? abort).ConfigureAwait(false);
            return null;
        }
        catch (Exception error) when (!abort.IsCancellationRequested && error is not AttemptInterruptedException)
        {
            string reason = limit is { Token.IsCancellationRequested: true }
                ? $"time limit of {Quantity.Time((long)timeLimit!.Value.TotalMilliseconds)} exceeded"
                    + (ownLimit is null ? $"; {PolicyRemedy}" : "")
                : MessageFailedException.ReasonOf(error);
            return new AttemptError(reason, error);
        }
    }
}

/// <summary>Why an attempt failed, and the exception if the handler threw one.</summary>
internal sealed record AttemptError(string Reason, Exception? Exception = null)
{
    private const string DetailKey = "Wiber.Detail";

    private static readonly string[] LibraryFrames = ["at Wiber.Client.", "at Wiber.Protocol.", "at Wiber.Platform.", "at Wiber.Admin."];

    /// <summary>The call stack or source line, or null.</summary>
    public string? Location => Exception?.Data[DetailKey] as string ?? FindSourceLine();

    /// <summary>The chain of exceptions with their stack traces, or null unless .NET code of the application threw.</summary>
    public string? Trace => Exception is null or MessageFailedException || Exception.Data.Contains(DetailKey)
        ? null
        : Exception.ToString();

    /// <summary>Returns the reason, and why the dead-letter topic rejects the message.</summary>
    public string Describe(string? deadLetterError) =>
        deadLetterError is null ? Reason : $"{Reason}; the dead-letter topic is unusable: {deadLetterError}";

    /// <summary>Attaches the lines that follow the reason in a job's last error.</summary>
    public static Exception WithDetail(Exception error, string detail)
    {
        error.Data[DetailKey] = detail;
        return error;
    }

    private string? FindSourceLine() => Exception is MessageFailedException
        ? null
        : Exception?.StackTrace?.Split('\n', StringSplitOptions.TrimEntries).FirstOrDefault(
            frame => frame.Contains(":line ", StringComparison.Ordinal) && !IsLibraryFrame(frame));

    private static bool IsLibraryFrame(string frame) => LibraryFrames.Any(prefix => frame.StartsWith(prefix, StringComparison.Ordinal));
}

/// <summary>Ends an attempt during a shutdown without counting it, and without aborting the other attempts.</summary>
internal sealed class AttemptInterruptedException : OperationCanceledException;
