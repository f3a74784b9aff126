using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using System.Runtime.CompilerServices;

namespace Wiber.PowerShell.Pipeline;

/// <summary>Inspects the script around the call of a command.</summary>
internal static class CallSite
{
    /// <summary>The calls at each position, so that a command in a loop parses its script once.</summary>
    private static readonly ConditionalWeakTable<IScriptExtent, CommandAst[]> Calls = [];

    /// <summary>Returns the calls of a command, with any path or extension, in the statement that the calling thread's script is running.</summary>
    public static IEnumerable<CommandAst> FindRunningCalls(string name) =>
        Runspace.DefaultRunspace.Debugger.GetCallStack().Take(1).SelectMany(frame => Calls.GetValue(frame.Position, ParseCalls))
            .Where(call => Path.GetFileNameWithoutExtension(call.GetCommandName())
                ?.Equals(Path.GetFileNameWithoutExtension(name), StringComparison.OrdinalIgnoreCase) != false);

    /// <summary>Returns the command that a call names with a constant, or null.</summary>
    public static CommandInfo? FindCommand(CommandAst call, PSCmdlet cmdlet)
    {
        string? name = call.GetCommandName();
        CommandInfo? command = string.IsNullOrEmpty(name) ? null : cmdlet.InvokeCommand.GetCommand(name, CommandTypes.All);
        return (command as AliasInfo)?.ResolvedCommand ?? command;
    }

    /// <summary>Returns Out-Null or Out-File if a call's pipeline ends in one that PowerShell does not run as a command.</summary>
    public static string? FindRedirection(InvocationInfo invocation)
    {
        if (FindPipeline(invocation)?.PipelineElements[^1] is not CommandAst last)
        {
            return null;
        }

        FileRedirectionAst? file = last.Redirections.OfType<FileRedirectionAst>()
            .FirstOrDefault(each => each.FromStream is RedirectionStream.Output or RedirectionStream.All);
        string? target = (file?.Location.Extent.Text ?? last.GetCommandName())?.ToUpperInvariant();
        return target is "$NULL" or "OUT-NULL" ? "Out-Null" : file is null ? null : "Out-File";
    }

    /// <summary>Finds a loop over the cmdlet's output that starts only after the cmdlet has ended.</summary>
    public static Ast? FindLoop(InvocationInfo invocation) => FindPipeline(invocation) is { } pipeline ? FindLoopOver(pipeline) : null;

    /// <summary>Whether <c>||</c> or <c>$?</c> tests a call's status. Both compile to a field read, which cannot be observed.</summary>
    public static bool IsStatusTested(InvocationInfo script) => FindPipeline(script) is { } pipeline && IsStatusTested(pipeline);

    /// <summary>The same for a running program, whose position is unknown, so every call of that name must be tested.</summary>
    public static bool IsStatusTested(string program) =>
        FindRunningCalls(program).ToArray() is [_, ..] calls && calls.All(call => IsStatusTested(call.Parent));

    private static bool IsStatusTested(Ast node) => node.Parent switch
    {
        NamedBlockAst block => block.Statements.SkipWhile(each => each != node).Skip(1).Take(1).Any(StartsWithStatus),
        StatementBlockAst block when block.Statements.SkipWhile(each => each != node).ElementAtOrDefault(1) is { } next =>
            next is BreakStatementAst { Label: null } && block.Parent is SwitchStatementAst left
                ? IsStatusTested(left)
                : StartsWithStatus(next),
        SwitchStatementAst choice => IsLastMatch(choice, node) && IsAtLastValue(node) && IsStatusTested(choice),
        LoopStatementAst loop and (DoUntilStatementAst or DoWhileStatementAst) => loop.Body == node && StartsWithStatus(loop.Condition),
        TryStatementAst { Finally: { Statements: [var first, ..] } last } when last != node => StartsWithStatus(first),
        IfStatementAst or TryStatementAst or CatchClauseAst => node is not PipelineBaseAst && IsStatusTested(node.Parent),
        PipelineAst { PipelineElements.Count: 1 } or StatementBlockAst or AssignmentStatementAst or CommandExpressionAst
            or ParenExpressionAst or ArrayExpressionAst or SubExpressionAst => IsStatusTested(node.Parent),

        // The reference assembly predates this type.
        { } chain when chain.GetType().Name == "PipelineChainAst" =>
            (PSObject.AsPSObject(chain).Properties["Operator"].Value is TokenKind.OrOr && node.Extent.EndOffset < chain.Extent.EndOffset)
            || IsStatusTested(chain),
        _ => false,
    };

    /// <summary>Whether no later clause can match the same value, and overwrite <c>$?</c>.</summary>
    private static bool IsLastMatch(SwitchStatementAst choice, Ast clause)
    {
        string?[] labels =
        [
            .. choice.Clauses.SkipWhile(each => each.Item2 != clause)
                .Select(each => (each.Item1 as ConstantExpressionAst)?.Value.ToString()),
        ];
        return clause is StatementBlockAst && (labels.Length <= 1 || ((choice.Flags & (SwitchFlags.Regex | SwitchFlags.Wildcard)) == 0
            && labels.OfType<string>().Distinct(StringComparer.OrdinalIgnoreCase).Count() == labels.Length));
    }

    /// <summary>Whether the running switch has no more values. A nested switch would hide its enumerator.</summary>
    private static bool IsAtLastValue(Ast clause) => clause.Find(ast => ast is SwitchStatementAst, searchNestedScriptBlocks: false) is null
        && EngineInternals.CurrentSession.PSVariable.GetValue("switch") is ICloneable values
        && values.Clone() is IEnumerator rest && !rest.MoveNext();

    /// <summary>Whether a statement reads <c>$?</c> before another command overwrites it.</summary>
    private static bool StartsWithStatus(Ast statement) =>
        statement.Find(ast => ast is VariableExpressionAst { VariablePath.UserPath: "?" }, searchNestedScriptBlocks: false) is { } read
        && IsOutsideBranches(read, statement)
        && statement.Find(ast => ast is CommandAst && ast.Extent.EndOffset <= read.Extent.StartOffset, searchNestedScriptBlocks: false)
            is null;

    /// <summary>A branch may never run, so a read in it does not count.</summary>
    private static bool IsOutsideBranches(Ast node, Ast statement) => node == statement || node.Parent switch
    {
        IfStatementAst choice when choice.Clauses[0].Item1 != node => false,
        TryStatementAst guarded when guarded.Body != node => false,
        LabeledStatementAst loopOrSwitch when loopOrSwitch.Condition != node => false,
        _ => IsOutsideBranches(node.Parent, statement),
    };

    /// <summary>Returns the calls in a statement, and those that have it as an argument.</summary>
    private static CommandAst[] ParseCalls(IScriptExtent position)
    {
        Ast script = Parser.ParseInput(position.StartScriptPosition.GetFullScript() ?? "", out _, out _);
        Ast block = script.FindAll(ast => ast is NamedBlockAst && Contains(ast.Extent, position), searchNestedScriptBlocks: true)
            .LastOrDefault() ?? script;
        return
        [
            .. block.FindAll(ast => Contains(ast.Extent, position) || Contains(position, ast.Extent), searchNestedScriptBlocks: false)
                .OfType<CommandAst>(),
        ];

        static bool Contains(IScriptExtent outer, IScriptExtent inner) =>
            outer.StartOffset <= inner.StartOffset && inner.EndOffset <= outer.EndOffset;
    }

    private static PipelineAst? FindPipeline(InvocationInfo invocation) => EngineInternals.PositionOf(invocation) is { } position
        ? Array.Find(Calls.GetValue(position, ParseCalls), call => call.Extent.StartOffset == position.StartOffset)?.Parent as PipelineAst
        : null;

    private static Ast? FindLoopOver(Ast value) => value.Parent switch
    {
        ForEachStatementAst loop => loop.Condition == value ? loop : null,
        InvokeMemberExpressionAst call when IsForEach(call.Member.Extent.Text) => call,
        PipelineAst pipeline when pipeline.PipelineElements.OfType<CommandAst>().Any(each => IsForEach(each.GetCommandName())
            || each.CommandElements.Any(ast => (ast as CommandParameterAst)?.ParameterName.ToUpperInvariant() == "WHATIF")) => pipeline,
        AssignmentStatementAst assignment => FindNextReads(assignment).Select(FindLoopOver).FirstOrDefault(loop => loop is not null),
        PipelineAst or CommandExpressionAst or ParenExpressionAst or ArrayExpressionAst or SubExpressionAst or StatementBlockAst
            or MemberExpressionAst or ConvertExpressionAst => FindLoopOver(value.Parent),
        _ => null,
    };

    /// <summary>Returns the uses of the assigned variable, up to its next assignment.</summary>
    private static IEnumerable<Ast> FindNextReads(AssignmentStatementAst assignment) =>
        ((assignment.Left as ConvertExpressionAst)?.Child ?? assignment.Left) is VariableExpressionAst variable
            ? assignment.Parent
                .FindAll(
                    ast => ast is VariableExpressionAst use
                        && use.Extent.StartOffset >= assignment.Extent.EndOffset
                        && use.VariablePath.UserPath.Equals(variable.VariablePath.UserPath, StringComparison.OrdinalIgnoreCase),
                    searchNestedScriptBlocks: false)
                .TakeWhile(use => use.Parent is not AssignmentStatementAst)
            : [];

    private static bool IsForEach(string? name) => name?.ToUpperInvariant() is "FOREACH" or "FOREACH-OBJECT" or "%";
}
