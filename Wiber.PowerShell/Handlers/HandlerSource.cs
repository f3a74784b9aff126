using System.Globalization;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Text;

namespace Wiber.PowerShell.Handlers;

/// <summary>A handler's script block, rewritten to run in another runspace, and the session variables that it captures.</summary>
internal sealed class HandlerSource
{
    private readonly PSVariableIntrinsics _session;
    private readonly Dictionary<string, object?> _variables = new(StringComparer.OrdinalIgnoreCase);
    private readonly SortedSet<string> _undefined = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="block">The script block. It is parsed again, because it is bound to the session's runspace.</param>
    /// <param name="session">The variables of the registering session.</param>
    public HandlerSource(ScriptBlock block, PSVariableIntrinsics session)
    {
        _session = session;
        Block = Parser.ParseInput(AssignMessage(CaptureUsing(block)), block.File, out _, out _).GetScriptBlock();
    }

    /// <summary>The rewritten block. Its caller must define <c>$wiberMessage</c>.</summary>
    public ScriptBlock Block { get; }

    /// <summary>The variables to define in the block's runspace.</summary>
    public IReadOnlyDictionary<string, object?> Variables => _variables;

    /// <summary>The <c>$using:</c> variables that the session does not have.</summary>
    public IReadOnlyCollection<string> Undefined => _undefined;

    /// <summary>
    /// An inherited <c>$_</c> is null in a <c>process</c> block, and after a <c>switch</c> or <c>catch</c>, which restore only the
    /// local value. <c>$input</c> is never inherited.
    /// </summary>
    private static string AssignMessage(string text)
    {
        ScriptBlockAst ast = Parser.ParseInput(text, out _, out _);
        bool readsInput = ast.Find(IsInput, searchNestedScriptBlocks: false) is not null;
        string assignments = "$_ = $wiberMessage; " + (readsInput ? "$input = @($_).GetEnumerator(); " : "");
        return ((NamedBlockAst?[])[ast.BeginBlock, ast.ProcessBlock, ast.EndBlock])
            .Select(named => named?.Statements.FirstOrDefault()?.Extent.StartOffset)
            .OfType<int>()
            .OrderDescending()
            .Aggregate(text, (result, start) => result.Insert(start, assignments));
    }

    private static bool IsInput(Ast ast) =>
        ast is VariableExpressionAst variable && variable.VariablePath.UserPath.Equals("input", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether an expression is in the script block of a command that runs it in yet another runspace.</summary>
    private static bool RunsElsewhere(Ast expression, Ast handler)
    {
        for (Ast ast = expression; ast != handler; ast = ast.Parent)
        {
            if (ast is ScriptBlockExpressionAst
                && (ast.Parent as CommandAst ?? ast.Parent.Parent) is CommandAst command
                && IsRemoting(command))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether a command resolves <c>$using:</c> in its script block.</summary>
    private static bool IsRemoting(CommandAst command) => command.GetCommandName()?.Split('\\')[^1].ToUpperInvariant() switch
    {
        "START-JOB" or "SAJB" or "START-THREADJOB" or "REGISTER-WIBERHANDLER" => true,
        "FOREACH-OBJECT" or "FOREACH" or "%" => HasParameter(command, "Pa"),
        "INVOKE-COMMAND" or "ICM" => HasRemoteTarget(command),
        _ => false,
    };

    /// <summary>The target of <c>Invoke-Command</c> is a positional argument, or is splatted or named.</summary>
    private static bool HasRemoteTarget(CommandAst command) =>
        command.CommandElements.Zip(command.CommandElements.Skip(1)).Any(
            pair => pair is (not CommandParameterAst { Argument: null }, not (ScriptBlockExpressionAst or CommandParameterAst)))
        || command.CommandElements.Any(element => element is VariableExpressionAst { Splatted: true })
        || HasParameter(command, "Comp", "Cn", "Con", "Cu", "Ho", "Se", "SSH", "Uri", "VM")

        // Only remote calls have these switches. A positional target after one of them looks like its value.
        || HasParameter(command, "Al", "As", "Disc", "En", "Hi", "InD", "Re", "Ru", "Us");

    /// <summary>Compares prefixes, because PowerShell accepts abbreviated parameter names.</summary>
    private static bool HasParameter(CommandAst command, params string[] prefixes) =>
        command.CommandElements.OfType<CommandParameterAst>().Any(
            parameter => prefixes.Any(prefix => parameter.ParameterName.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)));

    /// <summary>Returns the text of the block, in which <c>$using:name</c> reads a captured variable.</summary>
    private string CaptureUsing(ScriptBlock block)
    {
        // The AST of a function includes its declaration.
        ScriptBlockAst ast = block.Ast as ScriptBlockAst ?? Parser.ParseInput(block.ToString(), out _, out _);
        string whole = ast.Extent.Text;
        int start = ast.Extent.StartOffset;
        var text = new StringBuilder();
        int done = 0;
        foreach (Ast each in ast.FindAll(found => found is UsingExpressionAst, searchNestedScriptBlocks: true)
            .OrderBy(found => found.Extent.StartOffset))
        {
            // The expression can include members and indexes, as in $using:table.Name.
            VariableExpressionAst variable = UsingExpressionAst.ExtractUsingVariable((UsingExpressionAst)each);
            if (RunsElsewhere(each, ast))
            {
                CaptureUnderOwnName(variable.VariablePath);
                continue;
            }

            text.Append(whole, done, variable.Extent.StartOffset - start - done);
            string name = Capture(variable.VariablePath);
            text.Append(variable.Splatted ? $"@{name}" : $"${{{name}}}");
            done = variable.Extent.EndOffset - start;
        }

        text.Append(whole, done, whole.Length - done);
        string written = text.ToString();
        return ast.Parent is ScriptBlockExpressionAst && written is ['{', .. var inner, '}'] ? inner : written;
    }

    /// <returns>A generated name, which the block's own variables cannot hide.</returns>
    private string Capture(VariablePath path)
    {
        string name = string.Create(CultureInfo.InvariantCulture, $"wiberUsing{_variables.Count}");
        _variables[name] = _session.GetValue(path.UserPath);
        if (path.IsVariable && _session.Get(path.UserPath) is null)
        {
            _undefined.Add(path.UserPath);
        }

        return name;
    }

    /// <summary>The nested command then finds the block's variable of that name, or else the session's.</summary>
    private void CaptureUnderOwnName(VariablePath path)
    {
        if (path.IsVariable && _session.Get(path.UserPath) is { } variable)
        {
            _variables[variable.Name] = variable.Value;
        }
    }
}
