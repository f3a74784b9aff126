using System.Collections;
using System.Diagnostics;
using System.Management.Automation;
using Wiber.Client.Processes;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// What all cmdlets of the module share: they can be stopped at once, wait for asynchronous work on the pipeline's own thread,
/// and tell failures with stable ids.
/// </summary>
public abstract class WiberCommand : PSCmdlet, IDisposable
{
    internal const string LocalReadOption = "-Consistency Local";

    private const int ProgressId = 7_201;

    [ThreadStatic]
    private static int _skipCount;

    [ThreadStatic]
    private static int _declineCount;

    private readonly CancellationTokenSource _stopping = new();
    private readonly PipelinePump _pump;
    private readonly ProgressPace _progressPace = new();
    private readonly Rejections _rejections = new();
    private HashSet<string>? _warned;
    private bool _showsProgress;
    private bool _hasEnded;
    private bool _yesToAll;
    private bool _noToAll;

    /// <summary>Makes the cmdlet.</summary>
    protected WiberCommand() => _pump = new PipelinePump(_stopping.Cancel);

    /// <summary>The number of actions that cmdlets on this thread have skipped because of -WhatIf or a declined confirmation.</summary>
    internal static int SkipCount => _skipCount;

    /// <summary>The part of <see cref="SkipCount"/> that is due to declined confirmations.</summary>
    internal static int DeclineCount => _declineCount;

    /// <summary>Cancelled when the pipeline is stopped.</summary>
    internal CancellationToken StopToken => _stopping.Token;

    /// <summary>The pipeline input, or null if the cmdlet is the first of its pipeline.</summary>
    internal PipelineInput? Piped { get; private set; }

    /// <summary>The number of the current pipeline object, from 1.</summary>
    internal long InputNumber { get; private set; }

    /// <summary>Another kind of piped object that the cmdlet resolves itself, such as a group to its topics.</summary>
    internal virtual ObjectKind? RelatedKind => null;

    /// <summary>Whether a non-terminating error can end the pipeline.</summary>
    internal bool StopsOnError => IsStop("ErrorAction", "ErrorActionPreference");

    /// <summary>Whether a warning can end the pipeline.</summary>
    internal bool StopsOnWarning => IsStop("WarningAction", "WarningPreference");

    /// <summary>Ends what the cmdlet still has open.</summary>
    public void Dispose()
    {
        DisposeConnections();
        while (_rejections.Take() is { } rejection)
        {
            TellFromDispose(rejection.Error, rejection.Failure, rejection.Target, rejection.Subject);
        }

        _pump.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc/>
    protected sealed override void BeginProcessing()
    {
        Guard(null, () => Piped = MyInvocation.ExpectingInput ? new PipelineInput(this) : null, isEnd: true);
        Guard(null, Begin, isEnd: true);
    }

    /// <inheritdoc/>
    protected sealed override void ProcessRecord() => Guard(null, () =>
    {
        InputNumber++;
        Piped?.Bind(RelatedKind);
        ProcessInput();
        if (_rejections.IsDue)
        {
            WriteRejections();
        }
    });

    /// <inheritdoc/>
    protected sealed override void EndProcessing()
    {
        _hasEnded = true;
        Guard(null, End);
        WriteRejections();

        // What the end itself had to tell was posted behind the last wait.
        _pump.Drain();
        EndProgress();
    }

    /// <inheritdoc/>
    protected sealed override void StopProcessing() => _stopping.Cancel();

    internal virtual void Begin()
    {
    }

    internal virtual void ProcessInput()
    {
    }

    internal virtual void End()
    {
    }

    internal virtual void DisposeConnections()
    {
    }

    /// <summary>
    /// Does something about one thing: if it fails, that is told of this thing, and the others have their turn.
    /// </summary>
    /// <param name="target">The thing.</param>
    /// <param name="action">What to do.</param>
    /// <param name="isEnd">True if nothing can be done about others either when it fails.</param>
    internal void Guard(object? target, Action action, bool isEnd = false)
    {
        try
        {
            _pump.Drain();
            action();
        }
        catch (OperationCanceledException) when (StopToken.IsCancellationRequested)
        {
            throw new PipelineStoppedException();
        }
        catch (Exception error) when (FailureCatalog.Find(error) is { } failure)
        {
            Tell(error, isEnd ? failure with { EndsPipeline = true } : failure, target);
        }
    }

    /// <summary>Reports an input that is not sent. The rejections of a pipeline are collected, unless something depends on each one.</summary>
    internal void Reject(PipedInput input, Exception error)
    {
        Failure failure = FailureCatalog.Find(error) ?? throw error;
        if (!MyInvocation.ExpectingInput || failure.EndsPipeline)
        {
            Tell(error, failure, input.Value);
            return;
        }

        _rejections.Add(input, error, failure);
        if (StopsOnError || ReceiveWiberMessageCommand.IsConsuming)
        {
            WriteRejections();
        }
    }

    /// <summary>
    /// Asks as a cmdlet does whose impact is high, where that is so only in some cases: not if -Confirm has asked already or been
    /// turned off, and not where $ConfirmPreference is None.
    /// </summary>
    internal bool MayLoseData(string what, string question) =>
        MyInvocation.BoundParameters.ContainsKey("Confirm")
        || GetVariableValue("ConfirmPreference")?.ToString() == nameof(ConfirmImpact.None)
        || CountSkip(ShouldContinue(TerminalText.EscapeLines(what), TerminalText.EscapeLines(question), ref _yesToAll, ref _noToAll));

    /// <summary>Also updates <see cref="SkipCount"/>, so that a consumer does not commit a message whose work was skipped.</summary>
    internal new bool ShouldProcess(string target, string action) =>
        CountSkip(base.ShouldProcess(TerminalText.Escape(target), TerminalText.Escape(action)));

    /// <summary>Like all text for the host, a warning is escaped, because it can contain names that another user chose.</summary>
    internal new void WriteWarning(string text) => base.WriteWarning(TerminalText.EscapeLines(text));

    /// <summary>Writes only the first warning of each kind.</summary>
    internal void WarnOnce(string kind, string text)
    {
        if ((_warned ??= []).Add(kind))
        {
            WriteWarning(text);
        }
    }

    /// <summary>Writes a warning, if there is one, about a call that must keep working in scripts that stop on warnings.</summary>
    internal void Advise(string? text)
    {
        if (text is not null)
        {
            Action<string> write = StopsOnWarning ? Say : WriteWarning;
            write(text);
        }
    }

    /// <summary>Calls <see cref="Advise"/> unless the cmdlet has already written this text.</summary>
    internal void AdviseOnce(string? text) => Advise(text is not null && (_warned ??= []).Add(text) ? text : null);

    internal bool IsSpecified(string parameter) => MyInvocation.BoundParameters.ContainsKey(parameter);

    internal new void WriteVerbose(string text) => base.WriteVerbose(TerminalText.EscapeLines(text));

    /// <summary>Waits for work; meanwhile verbose and progress that it posts are written.</summary>
    internal T Await<T>(Func<CancellationToken, Task<T>> work) => _pump.Await(Task.Run(() => work(StopToken)));

    /// <inheritdoc cref="Await{T}"/>
    internal void Await(Func<CancellationToken, Task> work) => _pump.Await(Task.Run(() => work(StopToken)));

    /// <summary>Waits for work that started on this thread, without a thread switch. It must not need this thread again.</summary>
    internal void AwaitStarted(Task work) => _pump.Await(work);

    /// <summary>Waits for the next of a sequence; one that is there already costs no wait.</summary>
    internal bool AwaitNext<T>(IAsyncEnumerator<T> items) => _pump.Await(items.MoveNextAsync());

    /// <summary>Goes through what comes, one after the other as the pipeline takes it.</summary>
    internal IEnumerable<T> Enumerate<T>(Func<CancellationToken, IAsyncEnumerable<T>> open)
    {
        IAsyncEnumerator<T> items = open(StopToken).GetAsyncEnumerator(StopToken);
        try
        {
            while (AwaitNext(items))
            {
                yield return items.Current;
            }
        }
        finally
        {
            _pump.Await(items.DisposeAsync().AsTask());
        }
    }

    /// <summary>Tells details to who asked for them; by any thread.</summary>
    internal void Detail(string text) => _pump.Post(() => WriteVerbose(text));

    /// <summary>Warns; by any thread.</summary>
    internal void Warn(string text) => _pump.Post(() => WriteWarning(text));

    /// <summary>Calls <see cref="Advise"/> from any thread.</summary>
    internal void PostAdvice(string text) => _pump.Post(() => Advise(text));

    /// <summary>Tells what a user has to know who asked for no details, as Write-Host does.</summary>
    internal void Say(string text) => WriteInformation(new HostInformationMessage { Message = TerminalText.EscapeLines(text) }, ["PSHOST"]);

    /// <summary>Shows how far the work is, at most five times a second; by any thread.</summary>
    internal void Progress(string activity, string status, int percent = -1) => _pump.Post(() =>
    {
        if (_progressPace.IsDue())
        {
            _showsProgress = true;
            WriteProgress(new ProgressRecord(ProgressId, TerminalText.Escape(activity), TerminalText.Escape(status)) { PercentComplete = percent });
        }
    });

    /// <summary>Returns a callback that shows the progress reports of the client library.</summary>
    internal Action<ProgressReport> ProgressOf(string activity) =>
        report => Progress(activity, report.Message, report.Percent ?? -1);

    /// <summary>A file that the user named, from where the session is.</summary>
    internal string ResolvePath(string path) => SessionState.Path.GetUnresolvedProviderPathFromPSPath(path);

    internal void Tell(Exception error, Failure failure, object? target, string subject = "")
    {
        if (failure.EndsPipeline)
        {
            WriteRejections();
        }

        // PowerShell appends the cmdlet's type to the ID only for errors that the cmdlet reports through its runtime.
        string id = EndsScript(failure) ? $"{failure.Id},{GetType().FullName}" : failure.Id;
        var record = new ErrorRecord(error, id, failure.Category, target ?? (error as CommandException)?.Target)
        {
            ErrorDetails = new ErrorDetails(TerminalText.EscapeLines(subject + MessageOf(error) + SuggestRemedy(failure)))
            {
                RecommendedAction = failure.Action,
            },
        };
        if (failure.OverridesSilence && FindPreference("ErrorAction", "ErrorActionPreference") is ActionPreference.SilentlyContinue or ActionPreference.Ignore)
        {
            WriteErrorToHost(subject + error.Message);
        }

        if (EndsScript(failure))
        {
            throw new RuntimeException(TerminalText.EscapeLines(error.Message), error, record) { WasThrownFromThrowStatement = true };
        }

        if (failure.EndsPipeline)
        {
            ThrowTerminatingError(record);
        }

        WriteError(record);
    }

    /// <summary>Writes an error from Dispose, where it can no longer end the pipeline.</summary>
    internal void TellFromDispose(Exception error, Failure failure, object? target = null, string subject = "")
    {
        try
        {
            Tell(error, failure with { EndsPipeline = false }, target, subject);
        }
        catch (PipelineStoppedException)
        {
            // With -ErrorAction Stop, the error becomes an exception, which PowerShell discards in Dispose.
            WriteErrorToHost(subject + error.Message);

            // An enclosing consumer looks for errors there before it commits.
            (GetVariableValue("global:Error") as IList)?.Insert(0, new ErrorRecord(error, failure.Id, failure.Category, target));
        }
    }

    /// <summary>Reports a failure of accepted input after break, continue or exit, which skip the end block without an error.</summary>
    internal void ReportIfAbandoned(Exception? error)
    {
        bool isAbandoned = !_hasEnded && !StopToken.IsCancellationRequested;
        if (error is not null && isAbandoned && !EngineInternals.HasFailed(CommandRuntime) && FailureCatalog.Find(error) is { } failure)
        {
            TellFromDispose(error, failure);
        }
    }

    /// <summary>Whether an error may name <see cref="LocalReadOption"/> as a remedy.</summary>
    internal virtual bool AcceptsLocalRead => MyInvocation.MyCommand.Parameters.ContainsKey("Consistency");

    /// <summary>Whether a failure acts like a <c>throw</c> statement. A cmdlet's terminating error ends only its own statement.</summary>
    internal virtual bool EndsScript(Failure failure) => false;

    /// <summary>Returns text to append to the error message. PowerShell's default error view hides the recommended action.</summary>
    internal virtual string SuggestRemedy(Failure failure) => "";

    private void WriteRejections()
    {
        while (_rejections.Take() is { } rejection)
        {
            Tell(rejection.Error, rejection.Failure, rejection.Target, rejection.Subject);
        }
    }

    private bool IsStop(string parameter, string variable) => FindPreference(parameter, variable) is ActionPreference.Stop or ActionPreference.Inquire;

    private ActionPreference? FindPreference(string parameter, string variable) =>
        LanguagePrimitives.TryConvertTo(
            MyInvocation.BoundParameters.GetValueOrDefault(parameter) ?? GetVariableValue(variable), out ActionPreference preference)
            ? preference
            : null;

    private void WriteErrorToHost(string message) => Host.UI?.WriteErrorLine(TerminalText.EscapeLines($"{MyInvocation.MyCommand.Name}: {message}"));

    private bool CountSkip(bool proceeds)
    {
        _skipCount += proceeds ? 0 : 1;
        _declineCount += proceeds || ScriptSwitches.IsWhatIf(this) ? 0 : 1;
        return proceeds;
    }

    /// <summary>Cmdlets share their clients, so a client names -Consistency even to a cmdlet that lacks it.</summary>
    private string MessageOf(Exception error) => error switch
    {
        WiberApiException api when !AcceptsLocalRead =>
            api.LocalMessage.Replace(Remedies.ReadLocally + LocalReadOption, "", StringComparison.Ordinal),
        WiberApiException api => api.LocalMessage,
        NodeStartException start => start.LocalMessage,
        _ => error.Message,
    };

    private void EndProgress()
    {
        if (_showsProgress)
        {
            WriteProgress(new ProgressRecord(ProgressId, "Wiber", "done") { RecordType = ProgressRecordType.Completed });
        }
    }
}

/// <summary>Keeps progress to five reports a second: a host may take longer to draw one than the work took.</summary>
/// <param name="now">The time as <see cref="Stopwatch.GetTimestamp"/> gives it; null for that.</param>
internal sealed class ProgressPace(Func<long>? now = null)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Func<long> _now = now ?? Stopwatch.GetTimestamp;
    private long? _last;

    /// <summary>True if it is time for the next report; whoever is told so makes it.</summary>
    public bool IsDue()
    {
        long time = _now();
        if (_last is { } last && Stopwatch.GetElapsedTime(last, time) < Interval)
        {
            return false;
        }

        _last = time;
        return true;
    }
}
