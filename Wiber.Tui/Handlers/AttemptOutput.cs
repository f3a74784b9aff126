using Wiber.Admin.Processes;
using Wiber.Admin.Text;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Handlers;

/// <summary>Passes a program's output to the worker's streams, and until disposal also to its job.</summary>
internal sealed class AttemptOutput : IDisposable
{
    private const int PollMs = 10;

    /// <summary>How long to wait for the end of a stream, which a child process may hold open.</summary>
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly LastText _errorEnd = new();
    private readonly WorkerStreams _streams;
    private readonly CapturedOutput? _captured;
    private readonly bool _isShown;
    private readonly OutputPipe _error;
    private readonly OutputPipe? _output;
    private IRunningJob? _job;

    // Null at the start of a line.
    private bool? _isLineOfError;

    /// <param name="program">The program.</param>
    /// <param name="streams">The worker's streams.</param>
    /// <param name="job">The job, or null in a consumer group.</param>
    /// <param name="captured">Receives both streams, unless it is null.</param>
    /// <param name="isShown">Whether the standard output also goes to the worker's.</param>
    public AttemptOutput(SupervisedProcess program, WorkerStreams streams, IRunningJob? job, CapturedOutput? captured, bool isShown)
    {
        (_streams, _job, _captured, _isShown) = (streams, job, captured, isShown);
        _output = program.Output is { } output ? streams.Track(new OutputPipe(output, ReceiveOutput), isShown) : null;
        _error = streams.Track(new OutputPipe(program.Error, (_, text) => ReceiveError(text)), isShown: false);
    }

    /// <summary>The last lines of standard error, without colors.</summary>
    public string ErrorEnd => string.Join('\n', PlainText.SplitLines(_errorEnd.ToString())).Trim();

    /// <summary>Whether standard output was read to its end.</summary>
    public bool IsComplete => _output?.Reading.IsCompletedSuccessfully != false;

    /// <summary>Why standard output did not reach the worker's, or null.</summary>
    public string? RelayError { get; private set; }

    /// <summary>Waits for the output of a program that has exited. The token ends the wait for a slow reader of the worker's output.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        _output?.MarkExit();
        Task timeout = Task.Delay(EndTimeout, CancellationToken.None);

        // On Windows, a pipe with a pending read cannot be checked for unread data.
        Task ended = _output is not null && (_captured is not null || OperatingSystem.IsWindows()) ? _output.Reading : Task.CompletedTask;
        await Task.WhenAny(Task.WhenAll(_error.Reading, ended), timeout);
        while (_output is { IsDrained: false })
        {
            if (timeout.IsCompleted && cancellationToken.IsCancellationRequested)
            {
                RelayError ??= _isShown ? "its reader is too slow" : null;
                return;
            }

            await Task.WhenAny(_output.Reading, Task.Delay(PollMs, CancellationToken.None));
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _job = null;
        }
    }

    private void ReceiveOutput(ReadOnlySpan<byte> bytes, ReadOnlySpan<char> text)
    {
        Print(text, isError: false);
        _captured?.Add(bytes);
        if (_isShown && _streams.WriteOutput(bytes, text) is { } error)
        {
            RelayError = error;
        }
    }

    private void ReceiveError(ReadOnlySpan<char> text)
    {
        _errorEnd.Add(text);
        _captured?.AddError(text);
        Print(text, isError: true);
        _streams.WriteError(text);
    }

    /// <summary>Keeps the two streams on separate lines.</summary>
    private void Print(ReadOnlySpan<char> text, bool isError)
    {
        lock (_gate)
        {
            if (_job is not null && !text.IsEmpty)
            {
                _job.Print(_isLineOfError == !isError ? "\n" : "");
                _job.Print(text);
                _isLineOfError = text[^1] == '\n' ? null : isError;
            }
        }
    }
}
