using System.Management.Automation;
using System.Management.Automation.Language;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers.Binding;
using Wiber.PowerShell.Handlers.Isolation;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Handlers;

/// <summary>A handler's script blocks, rewritten to run in another runspace, and the session variables that they capture.</summary>
internal sealed class HandlerSource
{
    /// <summary>Null in an isolated process, which receives the captured values.</summary>
    private readonly PSVariableIntrinsics? _session;
    private readonly Dictionary<string, object?> _variables = new(StringComparer.OrdinalIgnoreCase);
    private readonly PassedBlocks _passed;
    private readonly bool _isIsolated;

    /// <exception cref="CommandException">A <c>$using:</c> value cannot be used in another runspace.</exception>
    public HandlerSource(ScriptBlock block, ScriptBlock? initialization, SessionState session, bool isIsolated)
    {
        (_session, _isIsolated) = (session.PSVariable, isIsolated);
        _passed = new PassedBlocks(session.Module, CaptureForBlock, sharesObjects: !isIsolated);
        Block = Parse(block, text => CaptureUsing(AssignMessage(text)));
        Initialization = Parse(initialization ?? ScriptBlock.Create(""), CaptureUsing);
    }

    /// <summary>Reads what <see cref="Write"/> wrote, in the runspace of an isolated process.</summary>
    public HandlerSource(BinaryReader reader)
    {
        _passed = new PassedBlocks(caller: null, CaptureForBlock);
        (Block, Initialization) = (ReadBlock(reader), ReadBlock(reader));
        File = reader.ReadBoolean() ? new ScriptFile(reader) : null;
        foreach (string name in reader.ReadList(reader.ReadString))
        {
            _variables[name] = ReadValue(reader);
        }

        foreach (string expression in reader.ReadList(reader.ReadString))
        {
            Using.Capture(FindUsing(Parser.ParseInput($"& {expression}", out _, out _)).First(), ReadValue(reader));
        }
    }

    /// <summary>The rewritten block. Call <see cref="SetMessage"/> before it runs.</summary>
    public ScriptBlock Block { get; }

    public ScriptBlock Initialization { get; }

    /// <summary>The script that runs instead of the block, or null.</summary>
    public ScriptFile? File { get; init; }

    public UsingValues Using { get; } = [];

    /// <summary>The variables to define in the block's runspace.</summary>
    public IReadOnlyDictionary<string, object?> Variables => _variables;

    /// <summary>Parses a block again, because it is bound to the session's runspace.</summary>
    public static ScriptBlock Parse(ScriptBlock block, Func<string, string> rewrite)
    {
        // Errors then have the line numbers of the block's file.
        string padding = new('\n', Math.Max(0, ((block.Ast as FunctionDefinitionAst)?.Body ?? block.Ast).Extent.StartLineNumber - 1));
        string text = block.ToString();
        if (block.IsFilter && Parser.ParseInput(text, out _, out _) is { EndBlock.Unnamed: true } filter)
        {
            text = text.Insert(filter.ParamBlock?.Extent.EndOffset ?? 0, " process {") + "\n}";
        }

        return Parser.ParseInput(padding + rewrite(text), block.File, out _, out _).GetScriptBlock();
    }

    /// <summary>Defines the variables from which the block takes its message. Default values of parameters inherit <c>$_</c>.</summary>
    public static void SetMessage(PSVariableIntrinsics globals, object message)
    {
        globals.Set("_", message);
        globals.Set("wiberMessage", message);
        globals.Set("wiberInput", new object[] { message }.GetEnumerator());
    }

    /// <summary>Writes the blocks for an isolated process, and copies of the variables, as Start-Job does.</summary>
    public void Write(BinaryWriter writer)
    {
        WriteBlock(writer, Block);
        WriteBlock(writer, Initialization);
        writer.Write(File is not null);
        File?.Write(writer);
        writer.WriteList(_variables.Keys, writer.Write);
        foreach (object? value in _variables.Values)
        {
            WriteValue(writer, value);
        }

        writer.WriteList(Using.Captured, each => writer.Write(each.Expression));
        Using.Captured.ForEach(each => WriteValue(writer, each.Value));
    }

    private static void WriteBlock(BinaryWriter writer, ScriptBlock block)
    {
        writer.Write(block.Ast.Extent.Text);
        writer.WriteOptional(block.File);
    }

    private static ScriptBlock ReadBlock(BinaryReader reader) =>
        Parser.ParseInput(reader.ReadString(), reader.ReadOptional(), out _, out _).GetScriptBlock();

    /// <summary>CLIXML would turn a script block into a string.</summary>
    private static void WriteValue(BinaryWriter writer, object? value)
    {
        var block = Argument.Base(value) as ScriptBlock;
        writer.WriteOptional(block is null ? CopiedValue.Serialize(value) : null);
        if (block is not null)
        {
            WriteBlock(writer, block);
        }
    }

    private static object? ReadValue(BinaryReader reader) =>
        reader.ReadOptional() is { } xml ? CopiedValue.Deserialize(xml) : ReadBlock(reader);

    /// <summary>
    /// An inherited <c>$_</c> is null in a <c>process</c> block, and after a <c>switch</c> or <c>catch</c>, which restore only the
    /// local value. <c>$input</c> is never inherited.
    /// </summary>
    private static string AssignMessage(string text)
    {
        ScriptBlockAst ast = Parser.ParseInput(text, out _, out _);
        const string Assignments = "$_ = $wiberMessage; $input = $wiberInput; ";
        return ((NamedBlockAst?[])[ast.BeginBlock, ast.ProcessBlock, ast.EndBlock])
            .Select(named => named?.Statements.FirstOrDefault()?.Extent.StartOffset)
            .OfType<int>()
            .OrderDescending()
            .Aggregate(text, (result, start) => result.Insert(start, Assignments));
    }

    /// <summary>Whether an expression is in an inner script block, which a command may run in yet another runspace.</summary>
    private static bool IsNested(Ast ast) =>
        ast.Parent is { } parent && (parent is ScriptBlockAst { Parent: not null } || IsNested(parent));

    private static IEnumerable<UsingExpressionAst> FindUsing(Ast script) =>
        script.FindAll(ast => ast is UsingExpressionAst, searchNestedScriptBlocks: true).Cast<UsingExpressionAst>();

    /// <summary>Whether an expression is in an argument of a command that can run it in another runspace.</summary>
    private static bool IsInRemoting(Ast ast) =>
        ast.Parent is { } parent && ((parent is CommandAst command && IsRemoting(command)) || IsInRemoting(parent));

    private static bool IsRemoting(CommandAst command) => command.GetCommandName()?.Split('\\')[^1].ToUpperInvariant() switch
    {
        "START-JOB" or "SAJB" or "START-THREADJOB" or "REGISTER-WIBERHANDLER" or "INVOKE-COMMAND" or "ICM" => true,
        "FOREACH-OBJECT" or "FOREACH" or "%" =>
            command.CommandElements.Any(each => each.Extent.Text.StartsWith("-Pa", StringComparison.OrdinalIgnoreCase)),
        _ => false,
    };

    private static bool CreatesModule(Ast ast) =>
        ast is StringConstantExpressionAst name && name.Value.ToUpperInvariant() is "GETNEWCLOSURE" or "NEW-MODULE";

    private static bool HasOwnVariable(Ast script, string name) => script.Find(
        ast => ast is VariableExpressionAst variable
            && variable.VariablePath.UserPath.Equals(name, StringComparison.OrdinalIgnoreCase)
            && !variable.Extent.Text.Contains("using:", StringComparison.OrdinalIgnoreCase),
        searchNestedScriptBlocks: true) is not null;

    /// <summary>Replaces each <c>$using:name</c> with a captured variable, unless it may run elsewhere.</summary>
    private string CaptureUsing(string text)
    {
        ScriptBlockAst script = Parser.ParseInput(text, out _, out _);

        // In the scope of a module, such as a closure's, PowerShell throws when it looks for the table of values.
        bool hasModule = script.Find(CreatesModule, searchNestedScriptBlocks: true) is not null;
        foreach (UsingExpressionAst expression in FindUsing(script).OrderByDescending(each => each.Extent.StartOffset))
        {
            VariableExpressionAst variable = UsingExpressionAst.ExtractUsingVariable(expression);
            VariablePath path = variable.VariablePath;
            object? value = Read(path);
            bool mayRunElsewhere = IsNested(expression) && (!hasModule || IsInRemoting(expression));
            if (mayRunElsewhere)
            {
                Using.Capture(expression, value);
                CaptureUnderOwnName(path);
            }
            else
            {
                // The block's own variables cannot hide a generated name.
                string name = $"wiberUsing{_variables.Count}";
                _variables[name] = value;
                string reference = variable.Splatted ? $"@{name}" : $"${{{name}}}";
                text = text.Remove(variable.Extent.StartOffset, variable.Extent.Text.Length).Insert(variable.Extent.StartOffset, reference);
            }

            if (path.IsVariable && _session?.Get(path.UserPath) is null && !(mayRunElsewhere && HasOwnVariable(script, path.UserPath)))
            {
                throw CommandException.InvalidArgument(
                    $"$using:{path.UserPath} has no value, because this session has no variable ${path.UserPath}; correct the name, or "
                    + "assign the variable first, if necessary to $null",
                    "Define the variable.");
            }
        }

        return text;
    }

    private object? Read(VariablePath path)
    {
        object? value = _session?.GetValue(path.UserPath);
        PassedBlocks passed = !_isIsolated || Argument.Base(value) is ScriptBlock ? _passed : new(caller: null, _ =>
            throw CommandException.InvalidArgument(
                $"$using:{path.UserPath} contains a script block, which cannot be copied to a process; pass the block in a variable of "
                + "its own, or define it in -InitializationScript",
                "Use -InitializationScript."));
        return passed.Unbind(value, path.UserPath);
    }

    /// <summary>A block that is passed by <c>$using:</c> leaves the session, so the session variables that it names go with it.</summary>
    private void CaptureForBlock(Ast block)
    {
        foreach (UsingExpressionAst inner in FindUsing(block))
        {
            Using.Capture(inner, Read(UsingExpressionAst.ExtractUsingVariable(inner).VariablePath));
        }

        VariableExpressionAst[] uses =
            [.. block.FindAll(ast => ast is VariableExpressionAst, searchNestedScriptBlocks: true).Cast<VariableExpressionAst>()];
        IEnumerable<string> own = uses.Where(use => (use.Parent as ParameterAst)?.Name == use).Select(use => use.VariablePath.UserPath)
            .Concat(["_", "PSItem", "args", "input", "this", "Matches", "PSBoundParameters", "PSCmdlet"]);
        foreach (VariableExpressionAst use in uses.ExceptBy(own, each => each.VariablePath.UserPath, StringComparer.OrdinalIgnoreCase))
        {
            CaptureUnderOwnName(use.VariablePath);
        }
    }

    /// <summary>The nested command then finds the block's variable of that name, or else the session's.</summary>
    private void CaptureUnderOwnName(VariablePath path)
    {
        if (path.IsVariable && _session?.Get(path.UserPath) is { } variable)
        {
            _variables[variable.Name] = Read(path);
        }
    }
}
