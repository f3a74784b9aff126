using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Finds -WhatIf or -Confirm in the text of a script block. PowerShell does not report whether a command in it skipped its work.
/// </summary>
/// <param name="script">The script block.</param>
/// <param name="name">The switch.</param>
/// <param name="cmdlet">Provides the commands and default parameter values.</param>
internal sealed class ScriptSwitches(Ast script, string name, PSCmdlet cmdlet)
{
    public const string WhatIf = "WhatIf";
    public const string Confirm = "Confirm";

    /// <summary>Whether the script is a call that is about to run, so that its variables have their real values.</summary>
    public bool IsRunning { get; init; }

    /// <summary>Returns the value of a switch of the cmdlet itself, or null if it is not specified.</summary>
    public static bool? ReadOwn(PSCmdlet cmdlet, string name) =>
        cmdlet.MyInvocation.BoundParameters.TryGetValue(name, out object? value) ? LanguagePrimitives.IsTrue(value) : null;

    /// <summary>Whether -WhatIf or $WhatIfPreference applies to the cmdlet itself.</summary>
    public static bool IsWhatIf(PSCmdlet cmdlet) =>
        ReadOwn(cmdlet, WhatIf) ?? LanguagePrimitives.IsTrue(cmdlet.GetVariableValue("WhatIfPreference"));

    /// <summary>Returns the commands that have the switch in every call that can run.</summary>
    public IEnumerable<string> FindCommands() =>
        script.FindAll(ast => ast is CommandAst && Runs(ast) is not false, searchNestedScriptBlocks: true)
            .Cast<CommandAst>()
            .GroupBy(call => call.CommandElements[0].Extent.Text, StringComparer.OrdinalIgnoreCase)
            .Where(calls => calls.All(call => call.CommandElements.Any(Sets)) && calls.Any(call => call.CommandElements.Any(Applies)))
            .Select(calls => calls.Key);

    /// <summary>
    /// Returns the value of the switch in a running call, or null if it is not specified. An argument that cannot be evaluated
    /// without side effects counts as true.
    /// </summary>
    public bool? ReadCall() => ((CommandAst)script).CommandElements.Select(Read).LastOrDefault(value => value is not null);

    private static bool IsReadable(Ast? expression) => expression switch
    {
        ParenExpressionAst inner => IsReadable(inner.Pipeline.GetPureExpression()),
        UnaryExpressionAst { TokenKind: TokenKind.Not or TokenKind.Exclaim } negation => IsReadable(negation.Child),
        MemberExpressionAst { Member: StringConstantExpressionAst } access and not InvokeMemberExpressionAst =>
            IsReadable(access.Expression),
        _ => expression is VariableExpressionAst or ConstantExpressionAst,
    };

    private static bool Matches(string text, string other) => text.Equals(other, StringComparison.OrdinalIgnoreCase);

    /// <summary>A bare -WhatIf in a branch that may never run is not a dry run of the whole block.</summary>
    private bool Applies(Ast element) =>
        Sets(element) && (element is not CommandParameterAst { Argument: null } || Runs(element) is true);

    private bool Sets(Ast element) => Read(element) is true;

    /// <summary>The value that an element of a call gives the switch, or null. The command's name stands for its default.</summary>
    private bool? Read(Ast element) => element switch
    {
        CommandParameterAst parameter when IsSwitch(parameter) =>
            parameter.Argument is not { } value || (IsRunning && !IsReadable(value)) || Test(value) is true,
        VariableExpressionAst { Splatted: true } when (Evaluate(element) as IDictionary)?[name] is { } value => LanguagePrimitives.IsTrue(value),
        StringConstantExpressionAst { Parent: CommandAst call } when call.CommandElements[0] == element && HasDefault(call) => true,
        _ => null,
    };

    private bool HasDefault(CommandAst call)
    {
        // Handlers and parallel runspaces do not inherit default parameter values.
        if (cmdlet.GetVariableValue("PSDefaultParameterValues") is not IDictionary defaults
            || cmdlet.MyInvocation.BoundParameters.ContainsKey(nameof(ScriptBlock))
            || EngineInternals.FindParallel(cmdlet.CommandRuntime) is not null
            || LanguagePrimitives.IsTrue(defaults["Disabled"])
            || call.Extent.Text.Contains($"-{name}:", StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        foreach (DictionaryEntry entry in defaults)
        {
            if (entry.Key.ToString()!.Split(':') is [var pattern, var parameter] && Matches(parameter, name)
                && entry.Value is not ScriptBlock && LanguagePrimitives.IsTrue(entry.Value)
                && CallSite.FindCommand(call, cmdlet) is { } command and not ApplicationInfo
                && new WildcardPattern(pattern, WildcardOptions.IgnoreCase).IsMatch(command.Name)
                && command.Parameters?.ContainsKey(name) is true)
            {
                return true;
            }
        }

        return false;
    }

    private bool IsSwitch(CommandParameterAst parameter) => Matches(parameter.ParameterName, name) || IsAlias(parameter);

    /// <summary>Excludes programs, as in grep -wi and tar -cf.</summary>
    private bool IsAlias(CommandParameterAst parameter) =>
        (name, parameter.ParameterName.ToUpperInvariant()) is (WhatIf, "WI") or (Confirm, "CF")
        && parameter.Parent is CommandAst call && CallSite.FindCommand(call, cmdlet) is not (null or ApplicationInfo);

    /// <summary>Whether the branches around a node are taken, or null if that is not known in advance.</summary>
    private bool? Runs(Ast node) => node == script ? true : Runs(node.Parent) & node.Parent switch
    {
        IfStatementAst choice when node is StatementBlockAst => IsTaken(choice, node),
        SwitchStatementAst or CatchClauseAst or TrapStatementAst => null,

        // The reference assembly predates this type.
        { } parent when parent.GetType().Name == "TernaryExpressionAst" => null,
        _ => true,
    };

    private bool? IsTaken(IfStatementAst choice, Ast branch)
    {
        bool? isReached = true;
        bool? isTaken = null;
        bool isInAll = choice.ElseClause?.Find(Sets, searchNestedScriptBlocks: true) is not null;
        foreach (Tuple<PipelineBaseAst, StatementBlockAst> clause in choice.Clauses)
        {
            bool? holds = Test(clause.Item1.GetPureExpression());
            isTaken = clause.Item2 == branch ? isReached & holds : isTaken;
            isReached &= !holds;
            isInAll &= clause.Item2.Find(Sets, searchNestedScriptBlocks: true) is not null;
        }

        // If every branch has the switch, the choice does not matter.
        return isInAll ? true : branch == choice.ElseClause ? isReached : isTaken;
    }

    private bool? Test(Ast? expression)
    {
        object? value = Evaluate(expression);
        return value is not null || IsRunning ? LanguagePrimitives.IsTrue(value) : null;
    }

    /// <summary>Returns null for an expression that could have side effects, or differ between messages.</summary>
    private object? Evaluate(Ast? expression) => expression switch
    {
        VariableExpressionAst { VariablePath.UserPath: var path } when !Varies(path) =>
            EngineInternals.CurrentSession.PSVariable.GetValue(path),
        ConstantExpressionAst constant => constant.Value,
        UsingExpressionAst captured => Evaluate(captured.SubExpression),
        ParenExpressionAst inner => Evaluate(inner.Pipeline.GetPureExpression()),
        UnaryExpressionAst { TokenKind: TokenKind.Not or TokenKind.Exclaim } negation => !Test(negation.Child),
        MemberExpressionAst { Member: StringConstantExpressionAst member } access and not InvokeMemberExpressionAst
            when Evaluate(access.Expression) is { } owner => ReadProperty(PSObject.AsPSObject(owner), member.Value),
        _ => null,
    };

    /// <summary>The session's value of such a variable is left from an outer pipeline or an earlier run.</summary>
    private bool Varies(string variable) => !IsRunning && (variable == "_" || Matches(variable, "PSItem") || script.Find(
        ast => ((ast as AssignmentStatementAst)?.Left ?? (ast.Parent as ForEachStatementAst)?.Variable) is VariableExpressionAst target
            && Matches(target.VariablePath.UserPath, variable),
        searchNestedScriptBlocks: true) is not null);

    private static object? ReadProperty(PSObject owner, string property)
    {
        try
        {
            return owner.BaseObject is IDictionary table ? table[property]
                : owner.Properties[property] is { } found and not PSScriptProperty ? found.Value : null;
        }
        catch (GetValueException)
        {
            return null;
        }
    }
}
