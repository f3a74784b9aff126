using System.Collections;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using System.Text.RegularExpressions;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Jobs;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Decides from the commands after a consumer when its messages can be committed. An unknown command is assumed to collect them.
/// </summary>
internal static partial class CommitPlan
{
    /// <summary>Matches the cmdlets and methods that only read or convert.</summary>
    [GeneratedRegex(
        "^(Get|Select|Where|ForEach|Sort|Group|Convert|Format|Join|Split|Test|To|Parse|Trim|Substring|Replace|Deserialize|New-Object"
        + "|new$|Add-Member|Out-String|Write-(Output|Verbose|Debug|Progress))",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Conversion { get; }

    /// <summary>Returns false to commit each message when it is taken, and true to commit when the pipeline has ended.</summary>
    /// <param name="consumer">The consumer.</param>
    /// <param name="guard">Its guard.</param>
    /// <param name="isQueue">Whether it reads a queue.</param>
    /// <param name="isEndless">Whether it ends only when its pipeline is stopped.</param>
    /// <exception cref="CommandException">Neither is safe.</exception>
    public static bool CommitsAtEnd(PSCmdlet consumer, CommitGuard guard, bool isQueue, bool isEndless)
    {
        List<Stage> stages = [.. EngineInternals.FindStages(consumer.CommandRuntime).Select(each => Classify(each, consumer))];

        InvocationInfo last = stages.LastOrDefault(each => each.Call is not null)?.Call ?? consumer.MyInvocation;
        if (!stages.Exists(each => each.Processes) && CallSite.FindRedirection(last) is { } target)
        {
            bool isFile = target == "Out-File";
            stages.Add(new Stage(target, last, stages.Exists(each => each.IsOuter)) { Processes = isFile, Streams = !isFile });
        }

        // No message reaches the commands after these, such as those of a caller's pipeline.
        int sink = stages.FindIndex(each => each.Name is "Out-Null" or "Set-Variable" or "New-Variable");
        stages = sink < 0 ? stages : stages.GetRange(0, sink + 1);
        int collector = stages.FindIndex(each => !each.Streams);
        string? problem = FindLoss(consumer, stages);
        if (problem is null && collector >= 0 && !stages[collector].IsOuter)
        {
            string collects = $"{stages[collector].Name} may collect messages before it processes them";
            if (isQueue)
            {
                problem = $"{collects}, which a queue does not allow";
            }
            else if (isEndless && !stages.Exists(each => each.StopsEarly))
            {
                problem = $"{collects}, and with -Wait the pipeline never ends";
            }
            else if (guard.FindPromptingCommand() is { } command)
            {
                problem = $"{collects}, and a prompt of {command} may be declined";
            }
            else
            {
                return true;
            }
        }

        if (problem is null)
        {
            return false;
        }

        string remedy = "Do the work for each message inside ForEach-Object { ... }, or add -ManualCommit and call Commit() on each one."
            + (isQueue ? "" : " To commit each message before it is processed, add -AtMostOnce.");
        throw new CommandException(
            new Failure("UnsafePipeline", ErrorCategory.InvalidOperation, remedy, EndsPipeline: true),
            $"cannot commit automatically: {problem}. {remedy}");
    }

    /// <summary>Finds a reason why the work may be unfinished even when the consumer's own pipeline has ended.</summary>
    private static string? FindLoss(PSCmdlet consumer, List<Stage> stages)
    {
        InvocationInfo?[] calls = [consumer.MyInvocation, .. stages.Select(each => each.Call)];
        IEnumerable<InvocationInfo> callers = Runspace.DefaultRunspace.Debugger.GetCallStack().Select(frame => frame.InvocationInfo);

        // Profiles give Out-Default an -OutVariable, to keep the last output.
        HashSet<string> parameters =
        [
            .. calls.Concat(callers).Where(call => call is not (null or { MyCommand.Name: "Out-Default" }))
                .SelectMany(call => call!.BoundParameters.Keys),
        ];
        int lastWorker = stages.FindLastIndex(each => each.Processes);
        if (lastWorker < 0)
        {
            bool isStored = parameters.Contains("OutVariable")
                || stages.Exists(each => each.Name is "Tee-Object" or "Set-Variable" or "New-Variable");
            if (isStored || !stages.Exists(each => each.Name is "Out-Default" or "Out-Null"))
            {
                return "the messages are at most selected or converted, and go into a variable, parentheses, a foreach statement or "
                    + "the calling program";
            }
        }

        if (parameters.Contains("OutBuffer"))
        {
            return "-OutBuffer holds messages back";
        }

        for (int index = 0; index < stages.Count; index++)
        {
            Stage stage = stages[index];
            if (stage.Problem is not null)
            {
                return $"{stage.Name} {stage.Problem}";
            }

            // A clean block overwrites $?, the only sign that the end block of a simple function has failed.
            if (stage is { Call: null, IsOuter: false, Streams: false }
                && stages.Find(each => each is { Cleans: true, IsOuter: false }) is { } cleans)
            {
                return $"{cleans.Name} has a clean block, which would hide a failure of {stage.Name}; give that command "
                    + "[CmdletBinding()] and a pipeline parameter";
            }

            if (stage.StopsEarly && stages.Take(index).FirstOrDefault(each => each.Processes || !each.Streams) is { } stopped)
            {
                return $"{stage.Name} stops {stopped.Name} before it has finished; limit the messages with -MaxMessages instead";
            }

            // After the last command that processes messages, collecting its output is like assigning it to a variable.
            if (stage is { IsOuter: true, Streams: false } && (lastWorker < 0 || index <= lastWorker))
            {
                return $"{stage.Name} may collect messages until the function or script that receives them has returned";
            }
        }

        return null;
    }

    private static Stage Classify(PipelineStage command, PSCmdlet consumer)
    {
        InvocationInfo? call = command.Cmdlet?.MyInvocation;
        string name = call?.MyCommand.Name ?? command.Text;
        bool isBlock = name.Length == 0 || name.Contains('{', StringComparison.Ordinal);
        var stage = new Stage(isBlock ? "a script block" : name, call, command.IsOuter);
        if (call?.MyCommand is not CmdletInfo cmdlet)
        {
            // Of a command without CmdletBinding, only the name or the script block's text is known.
            CommandInfo? info = call?.MyCommand ?? consumer.InvokeCommand
                .GetCommands(name, CommandTypes.Function | CommandTypes.Filter, nameIsPattern: false).FirstOrDefault();
            Ast script = CommitGuard.ScriptOf(info)?.Ast ?? Parser.ParseInput(name, out _, out _);
            ScriptBlockAst body = (script as FunctionDefinitionAst)?.Body ?? (ScriptBlockAst)script;
            if (body is { Parent: FunctionDefinitionAst, ProcessBlock: null } && body.Find(IsInputVariable, true) is null)
            {
                return stage with { Problem = "has no process block and does not read $input, so it would not get each message" };
            }

            // After an exit, PowerShell discards the rest of a script file's input, and the pipeline continues.
            if (name.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)
                && (call is null || body.Find(node => node is ExitStatementAst, true) is not null))
            {
                return stage with { Problem = "may exit unnoticed; give it [CmdletBinding()], and use throw instead of exit" };
            }

            return stage with
            {
                Processes = !OnlySelects([body], consumer),
                Streams = body is { ProcessBlock: not null, EndBlock: null },
                Cleans = PSObject.AsPSObject(body).Properties["CleanBlock"]?.Value is not null,
            };
        }

        if (command.Cmdlet is WiberCommand)
        {
            // A commit waits for the acknowledgement of what the first two have buffered.
            return stage with
            {
                Streams = command.Cmdlet is SendWiberMessageCommand or StartWiberJobCommand or SendWiberReplyCommand
                    or InvokeWiberRequestCommand or SuspendWiberMessageCommand or DenyWiberMessageCommand
                    or CompleteWiberMessageCommand or RemoveWiberMessageCommand or RestoreWiberDeadLetterCommand,
            };
        }

        bool Has(params string[] names) => names.Any(each => LanguagePrimitives.IsTrue(call.BoundParameters.GetValueOrDefault(each)));
        Stage filter = stage with { Processes = false, Streams = true };
        return (cmdlet.ImplementingType.Namespace == "Microsoft.PowerShell.Commands" ? name : null) switch
        {
            _ when Has("AsJob", "Parallel") || name is "Start-Job" or "Start-ThreadJob" =>
                stage with { Problem = "works in other runspaces, where it can fail unnoticed" },
            "ForEach-Object" when Has("MemberName") => filter,
            "ForEach-Object" => stage with
            {
                Processes = !OnlySelects([.. CommitGuard.BlocksOf(command.Cmdlet!)], consumer),

                // The last of three blocks is the end block, even if the first is $null.
                Streams = !Has("End") && call.BoundParameters.Where(each => each.Key is "Begin" or "Process" or "RemainingScripts")
                    .Sum(each => (each.Value as ICollection)?.Count ?? 1) <= 2,
            },
            "Out-Host" or "Write-Host" => stage with { Streams = true },
            "Select-Object" => filter with
            {
                Streams = !Has("Last", "SkipLast", "Unique"),
                StopsEarly = call.BoundParameters.Keys.Any(each => each is "First" or "Index") && !Has("Wait", "Last"),
            },
            "Where-Object" or "Select-String" or "Get-Unique" or "Add-Member" or "Write-Output" or "Out-Default" or "Out-Null"
                or "Tee-Object" => filter,
            "Format-Table" or "Format-List" or "Format-Wide" or "Format-Custom" => filter with { Streams = !Has("AutoSize") },
            "Out-String" => filter with { Streams = Has("Stream") },

            // Add-Content buffers its text, and Out-File the rows of a table.
            null or "Add-Content" or "Set-Content" => stage,
            _ when cmdlet.Verb is "Export" or "Out" or "Write" or "Send" or "Invoke" or "Measure" or "Copy" or "Move" or "Remove" => stage,

            // Any other built-in cmdlet may only pass on or store the messages.
            _ => filter with { Streams = false },
        };
    }

    private static bool IsInputVariable(Ast node) =>
        node is VariableExpressionAst variable && variable.VariablePath.UserPath.Equals("input", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the blocks have output, but call nothing that could do a message's work.</summary>
    private static bool OnlySelects(Ast[] blocks, PSCmdlet consumer)
    {
        return blocks.Any(each => each.Find(IsOutput, true) is not null) && blocks.All(each => each.Find(MayWork, true) is null);

        bool MayWork(Ast node) => node switch
        {
            CommandAst { CommandElements: [ScriptBlockExpressionAst, ..] } => false,
            CommandAst call => CallSite.FindCommand(call, consumer) is not CmdletInfo cmdlet || !Conversion.IsMatch(cmdlet.Name),
            InvokeMemberExpressionAst call => !Conversion.IsMatch(call.Member.Extent.Text),
            _ => node is FileRedirectionAst { FromStream: RedirectionStream.Output or RedirectionStream.All },
        };
    }

    private static bool IsOutput(Ast node) => node is PipelineBaseAst statement and not AssignmentStatementAst
        && statement.GetPureExpression() is not UnaryExpressionAst { TokenKind: TokenKind.PostfixPlusPlus }
        && node.Parent is NamedBlockAst or ReturnStatementAst or StatementBlockAst { Parent: not (SubExpressionAst or ArrayExpressionAst) };

    private sealed record Stage(string Name, InvocationInfo? Call, bool IsOuter)
    {
        /// <summary>False if the command only selects, orders or converts messages.</summary>
        public bool Processes { get; init; } = true;

        /// <summary>Whether it finishes each message before it takes the next.</summary>
        public bool Streams { get; init; }

        /// <summary>Whether it has a clean block.</summary>
        public bool Cleans { get; init; }

        /// <summary>Whether it stops the commands before it.</summary>
        public bool StopsEarly { get; init; }

        /// <summary>Why its success cannot be observed, or null.</summary>
        public string? Problem { get; init; }
    }
}
