using System.Management.Automation;
using System.Management.Automation.Language;
using Wiber.Client.Api;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>Recognizes a pipeline that takes a message without processing it, so that the consumer does not commit it.</summary>
internal sealed class CommitGuard
{
    private readonly PSCmdlet _consumer;
    private readonly PSCmdlet[] _downstream;
    private readonly Ast? _loop;
    private readonly Ast[] _scripts;
    private readonly List<ScriptSwitches> _blocks;
    private readonly List<PSCmdlet> _prompting;
    private readonly int _skipsAtStart;
    private readonly bool _ignoresWhatIf;
    private readonly bool _asks;
    private bool _yesToAll;
    private bool _noToAll;

    public CommitGuard(PSCmdlet consumer)
    {
        _consumer = consumer;
        _ignoresWhatIf = ScriptSwitches.ReadOwn(consumer, ScriptSwitches.WhatIf) is false;
        _skipsAtStart = SkipCount;
        _downstream = [.. EngineInternals.FindDownstream(consumer.CommandRuntime)];
        _loop = CallSite.FindLoop(consumer.MyInvocation);
        _scripts = [.. _downstream.SelectMany(BlocksOf).Append(_loop).OfType<Ast>()];
        _blocks =
        [
            .. _downstream.Where(_ => !_ignoresWhatIf).SelectMany(
                BlocksOf, (command, block) => new ScriptSwitches(block, ScriptSwitches.WhatIf, command) { HasRun = true }),
        ];
        _prompting = [.. _downstream];

        // An earlier No to the calling function was about something else.
        if (consumer.GetVariableValue("PSCmdlet") is PSCmdlet caller && !EngineInternals.WasDeclined(caller))
        {
            _prompting.Add(caller);
        }

        // The response to a prompt inside a script block is visible only for the cmdlets of this module.
        _asks = ScriptSwitches.ReadOwn(consumer, ScriptSwitches.Confirm)
            ?? (consumer.GetVariableValue("ConfirmPreference")?.ToString() == nameof(ConfirmImpact.Low)
                || FindInScripts(ScriptSwitches.Confirm).Any(name => !name.Contains("-Wiber", StringComparison.OrdinalIgnoreCase)));
    }

    /// <summary>Whether all messages are collected before a loop processes the first one.</summary>
    public bool CollectsFirst => _downstream.Any(IsWorker)
        ? _downstream.TakeWhile(each => !IsWorker(each)).Any(each => NameOf(each) is "Sort-Object" or "Group-Object")
        : _loop is not null;

    private int SkipCount => _ignoresWhatIf ? WiberCommand.DeclineCount : WiberCommand.SkipCount;

    /// <summary>Returns a caller or a later command that has -WhatIf, unless the consumer has -WhatIf:$false.</summary>
    public string? FindWhatIfCommand() => _ignoresWhatIf
        ? null
        : CallerPreferences.FindWhatIf(_consumer)
            ?? _downstream.Where(each => ScriptSwitches.ReadOwn(each, ScriptSwitches.WhatIf) is true).Select(NameOf)
                .Concat(FindInScripts(ScriptSwitches.WhatIf)).FirstOrDefault();

    /// <summary>Whether a message that the pipeline has just taken may be committed. Warns if it may not.</summary>
    public bool Allows(Message message)
    {
        bool isSkipped = SkipCount != _skipsAtStart
            || _blocks.Exists(block => block.IsSetByVariable())
            || _prompting.Exists(each => EngineInternals.WasDeclined(each) || EngineInternals.WasDeclinedForAll(each));
        if (!isSkipped && (!_asks || _consumer.ShouldContinue($"Commit {Describe()}?", "Confirm", ref _yesToAll, ref _noToAll)))
        {
            return true;
        }

        _consumer.WriteWarning(
            $"Receiving stopped at {Describe()}, because an action was declined or ran with -WhatIf. To skip single messages, use "
            + "-ManualCommit.");
        return false;

        string Describe() => $"message {message.Topic}[{message.Partition}]@{message.Offset}";
    }

    private static IEnumerable<Ast> BlocksOf(PSCmdlet command) => command.MyInvocation.BoundParameters.Values
        .SelectMany(value => value as ScriptBlock[] ?? (value is ScriptBlock block ? [block] : []))
        .Select(block => block?.Ast).OfType<Ast>();

    private static string NameOf(PSCmdlet command) => command.MyInvocation.MyCommand.Name;

    private static bool IsWorker(PSCmdlet command) =>
        command is WiberCommand || (NameOf(command) == "ForEach-Object" && !command.MyInvocation.BoundParameters.ContainsKey("MemberName"));

    private IEnumerable<string> FindInScripts(string name) =>
        _scripts.SelectMany(script => new ScriptSwitches(script, name, _consumer).FindCommands());
}
