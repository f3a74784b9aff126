using System.Management.Automation;
using System.Management.Automation.Language;
using System.Reflection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>Recognizes a pipeline that takes a message without processing it, so that the consumer does not commit it.</summary>
internal sealed class CommitGuard : IDisposable
{
    public static readonly Failure NotCommitted = new(
        "NotCommitted",
        ErrorCategory.OperationStopped,
        "Set $ErrorActionPreference to Stop and catch the error, or decide for each message with -ManualCommit.",
        EndsPipeline: true)
    {
        OverridesSilence = true,
    };

    public static readonly Failure Abandoned = NotCommitted with { Action = "Skip a message with return, or stop with -MaxMessages." };

    private readonly WiberCommand _consumer;
    private readonly PSCmdlet[] _downstream;
    private readonly List<PSCmdlet> _prompting;
    private readonly int _skipsAtStart;
    private readonly bool _ignoresWhatIf;
    private readonly bool? _confirm;
    private ErrorWatch? _errors;
    private string? _dryRun;
    private bool _yesToAll;
    private bool _noToAll;

    public CommitGuard(WiberCommand consumer)
    {
        _consumer = consumer;
        _ignoresWhatIf = ScriptSwitches.ReadOwn(consumer, ScriptSwitches.WhatIf) is false;
        _confirm = ScriptSwitches.ReadOwn(consumer, ScriptSwitches.Confirm);
        _skipsAtStart = SkipCount;
        _downstream = [.. EngineInternals.FindStages(consumer.CommandRuntime).Select(stage => stage.Cmdlet).OfType<PSCmdlet>()];
        _prompting = [.. _downstream];

        // An earlier No to the calling function was about something else.
        if (consumer.GetVariableValue("PSCmdlet") is PSCmdlet caller && !EngineInternals.WasDeclined(caller))
        {
            _prompting.Add(caller);
        }
    }

    /// <summary>A command that may have prompted since the last commit. PowerShell does not report the response.</summary>
    public string? Prompter { get; private set; }

    /// <summary>Whether an exit statement is ending the pipeline of a consumer that commits automatically.</summary>
    public bool IsExiting => _errors is { IsExiting: true };

    private int SkipCount => _ignoresWhatIf ? WiberCommand.DeclineCount : WiberCommand.SkipCount;

    public static IEnumerable<Ast> BlocksOf(PSCmdlet command) => command.MyInvocation.BoundParameters.Values
        .SelectMany(value => value as ScriptBlock[] ?? (value is ScriptBlock block ? [block] : []))
        .Select(block => block?.Ast).OfType<Ast>();

    public static ScriptBlock? ScriptOf(CommandInfo? command) =>
        (command as FunctionInfo)?.ScriptBlock ?? (command as ExternalScriptInfo)?.ScriptBlock ?? (command as ScriptInfo)?.ScriptBlock;

    /// <summary>Starts to observe the commands that the pipeline calls, and optionally its errors.</summary>
    public void Watch(bool includesErrors)
    {
        _errors = includesErrors ? new ErrorWatch(_consumer) : null;
        _consumer.SessionState.InvokeCommand.PostCommandLookupAction += InspectCall;
    }

    public void Dispose()
    {
        _errors?.Dispose();
        _consumer.SessionState.InvokeCommand.PostCommandLookupAction -= InspectCall;
    }

    /// <summary>Returns a caller or a later command that has -WhatIf, unless the consumer has -WhatIf:$false.</summary>
    public string? FindWhatIfCommand()
    {
        IEnumerable<string> inScripts = _downstream.SelectMany(BlocksOf).Append(CallSite.FindLoop(_consumer.MyInvocation)).OfType<Ast>()
            .SelectMany(script => new ScriptSwitches(script, ScriptSwitches.WhatIf, _consumer).FindCommands());
        IEnumerable<string> piped = _downstream.Where(each => ScriptSwitches.ReadOwn(each, ScriptSwitches.WhatIf) is true).Select(NameOf);
        return _ignoresWhatIf ? null : CallerPreferences.FindWhatIf(_consumer) ?? piped.Concat(inScripts).FirstOrDefault();
    }

    /// <summary>Returns a command of the pipeline that may prompt. Only its last response is known.</summary>
    public string? FindPromptingCommand() => _prompting
        .Where(each => each is not WiberCommand && FindMetadata(each.MyInvocation.MyCommand) is { } metadata
            && (ScriptSwitches.ReadOwn(each, ScriptSwitches.Confirm) ?? PromptsByDefault(metadata)))
        .Select(NameOf).FirstOrDefault();

    /// <summary>Returns why the messages that the pipeline has taken must not be committed, or null.</summary>
    public string? FindProblem()
    {
        if (_errors?.FindFirst() is { } failure)
        {
            return failure;
        }

        if (_dryRun is not null)
        {
            return $"{_dryRun} was called with -WhatIf; to commit anyway, add -WhatIf:$false to Receive-WiberMessage";
        }

        bool isSkipped = SkipCount != _skipsAtStart
            || _prompting.Exists(each => EngineInternals.WasDeclined(each) || EngineInternals.WasDeclined(each, forAll: true));
        return isSkipped ? "an action was declined or ran with -WhatIf; to skip single messages, use -ManualCommit" : null;
    }

    /// <summary>Returns an error if a message that the pipeline has just taken must not be committed.</summary>
    /// <param name="message">The message.</param>
    /// <param name="isProcessed">Whether the pipeline has finished it, so that the user can confirm the commit.</param>
    public CommandException? Check(Message message, bool isProcessed)
    {
        _errors?.EnableProgramErrors();
        string? problem = FindProblem();
        if (problem is null && isProcessed && (_confirm ?? Prompter is not null))
        {
            Prompter = null;
            bool isConfirmed = _consumer.ShouldContinue($"Commit {Describe(message)}?", "Confirm", ref _yesToAll, ref _noToAll);
            problem = isConfirmed ? null : "the commit was declined";
        }

        return problem is null ? null : Stop(NotCommitted, message, problem);
    }

    public static CommandException Stop(Failure failure, Message message, string problem) =>
        new(failure, $"receiving stopped at {Describe(message)}, because {problem}");

    private static string Describe(Message message) => $"message {message.Topic}[{message.Partition}]@{message.Offset}";

    private static string NameOf(PSCmdlet command) => command.MyInvocation.MyCommand.Name;

    /// <summary>Returns null unless the command supports -WhatIf and -Confirm.</summary>
    private static CmdletCommonMetadataAttribute? FindMetadata(CommandInfo? command)
    {
        IEnumerable<Attribute>? attributes = command is CmdletInfo cmdlet
            ? cmdlet.ImplementingType.GetCustomAttributes<CmdletAttribute>()
            : ScriptOf(command)?.Attributes;
        return attributes?.OfType<CmdletCommonMetadataAttribute>().FirstOrDefault(each => each.SupportsShouldProcess);
    }

    private static bool PromptsByDefault(CmdletCommonMetadataAttribute metadata) =>
        LanguagePrimitives.TryConvertTo(EngineInternals.CurrentSession.PSVariable.GetValue("ConfirmPreference"), out ConfirmImpact limit)
        && limit != ConfirmImpact.None && metadata.ConfirmImpact >= limit;

    /// <summary>
    /// Runs before each call in the session, at any depth. PowerShell reports a skipped action only to the host, so this reads the
    /// switches of the call. The cmdlets of this module count their own.
    /// </summary>
    private void InspectCall(object? sender, CommandLookupEventArgs lookup)
    {
        CommandInfo? command = (lookup.Command as AliasInfo)?.ResolvedCommand ?? lookup.Command;
        if (FindMetadata(command) is not { } metadata || typeof(WiberCommand).IsAssignableFrom((command as CmdletInfo)?.ImplementingType))
        {
            return;
        }

        foreach (CommandAst call in CallSite.FindRunningCalls(lookup.CommandName))
        {
            bool? Read(string name) => new ScriptSwitches(call, name, _consumer) { IsRunning = true }.ReadCall();
            if (!_ignoresWhatIf && (Read(ScriptSwitches.WhatIf)
                ?? LanguagePrimitives.IsTrue(EngineInternals.CurrentSession.PSVariable.GetValue("WhatIfPreference"))))
            {
                _dryRun ??= command.Name;
            }

            if (_confirm is not false && (Read(ScriptSwitches.Confirm) ?? (PromptsByDefault(metadata) && Read("Force") is not true)))
            {
                Prompter = command.Name;
            }
        }
    }
}
