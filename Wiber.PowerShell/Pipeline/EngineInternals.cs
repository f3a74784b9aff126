using System.Collections;
using System.Diagnostics;
using System.Management.Automation;
using System.Management.Automation.Language;
using System.Management.Automation.Runspaces;
using System.Reflection;
using System.Runtime.ExceptionServices;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// The only code that uses private members of PowerShell. They are resolved at import, and a feature calls <see cref="Require"/>
/// before it starts, so a renamed member disables the feature instead of one of its guards.
/// </summary>
internal static class EngineInternals
{
    private const EngineFeatures Consumers = EngineFeatures.Consumers;
    private const EngineFeatures Handlers = EngineFeatures.Handlers;
    private const string Core = "System.Management.Automation.";
    private const string Management = "Microsoft.PowerShell.Commands.Management";
    private const string ForEachObject = "Microsoft.PowerShell.Commands.ForEachObjectCommand";

    private static readonly List<(string Name, EngineFeatures Features)> Missing = [];

    private static readonly MemberInfo? PipedObject = Find(Core + "PSCmdlet", "CurrentPipelineObject", EngineFeatures.PipelineInput);
    private static readonly MemberInfo? Positional = Find(Core + "PSBoundParametersDictionary", "BoundPositionally", default);
    private static readonly FieldInfo? InstanceMembers = Find(Core + "PSObject", "_instanceMembers", default) as FieldInfo;
    private static readonly MemberInfo? OutputPipe = Find(Core + "MshCommandRuntime", "OutputPipe", Consumers);
    private static readonly MemberInfo? Processor = Find(Core + "MshCommandRuntime", "PipelineProcessor", Consumers);
    private static readonly MemberInfo? Response = Find(Core + "MshCommandRuntime", "lastShouldProcessContinueStatus", Consumers);
    private static readonly MemberInfo? No = Find(Core + "MshCommandRuntime+ContinueStatus", "No", Consumers);
    private static readonly MemberInfo? NoToAll = Find(Core + "MshCommandRuntime+ContinueStatus", "NoToAll", Consumers);
    private static readonly MemberInfo? Downstream = Find(Core + "Internal.Pipe", "DownstreamCmdlet", Consumers);
    private static readonly MemberInfo? Runtime = Find(Core + "CommandProcessorBase", "CommandRuntime", Consumers);
    private static readonly MemberInfo? UpstreamStop = Find(Core + "StopUpstreamCommandsException", ".ctor", Consumers);
    private static readonly MemberInfo? ParallelTasks = Find(ForEachObject, "_taskCollection", Consumers);
    private static readonly MemberInfo? TaskChanged = Find(Core + "PSTasks.PSTaskBase", "StateChanged", Consumers);
    private static readonly MemberInfo? Command = Find(Core + "CommandProcessorBase", "Command", Consumers | Handlers);
    private static readonly MemberInfo? Position = Find(Core + "InvocationInfo", "ScriptPosition", Consumers | Handlers);
    private static readonly MemberInfo? Error = Find(Core + "Internal.PipelineProcessor", "_firstTerminatingError", Consumers | Handlers);
    private static readonly MemberInfo? Commands = Find(Core + "Internal.PipelineProcessor", "_commands", Handlers);
    private static readonly MemberInfo? Context = Find(Core + "Runspaces.Runspace", "ExecutionContext", Consumers | Handlers);
    private static readonly MemberInfo? CurrentProcessor = Find(Core + "ExecutionContext", "CurrentCommandProcessor", Consumers | Handlers);
    private static readonly MemberInfo? RunningPipeline = Find(Core + "Runspaces.Runspace", "GetCurrentlyRunningPipeline", Handlers);
    private static readonly MemberInfo? Stopper = Find(Core + "Runspaces.LocalPipeline", "_stopper", Handlers);
    private static readonly MemberInfo? StopperLock = Find(Core + "Runspaces.PipelineStopper", "_syncRoot", Handlers);
    private static readonly MemberInfo? StopperStack = Find(Core + "Runspaces.PipelineStopper", "_stack", Handlers);
    private static readonly MemberInfo? Stop = Find(Core + "Runspaces.PipelineStopper", "Stop", Handlers);
    private static readonly MemberInfo? NativeProcess = Find(Core + "NativeCommandProcessor", "_nativeProcess", Consumers | Handlers);
    private static readonly MemberInfo? State = Find(Core + "ExecutionContext", "SessionState", Consumers | Handlers);
    private static readonly MemberInfo? TopState = Find(Core + "ExecutionContext", "TopLevelSessionState", Consumers | Handlers);
    private static readonly MemberInfo? GlobalScope = Find(Core + "SessionStateInternal", "GlobalScope", Consumers | Handlers);
    private static readonly MemberInfo? Variables = Find(Core + "SessionStateScope", "Variables", Consumers | Handlers);
    private static readonly MemberInfo? TaskName = Find(Core + "PSTasks.PSTaskBase", "RunspaceName", Handlers);
    private static readonly MemberInfo? Primary = Find(Core + "Runspaces.Runspace", "PrimaryRunspace", Handlers);
    private static readonly MemberInfo? AllRunspaces = Find(Core + "Runspaces.Runspace", "RunspaceList", Handlers);
    private static readonly MemberInfo? NoProcess =
        Find("ProcessResources, " + Management, "CannotStarttheProcess", ChildProcesses.AreListed ? default : Handlers);

    /// <summary>The command that the calling thread's runspace is running, or null.</summary>
    public static object? CurrentCommand => Read(Runspace.DefaultRunspace, Context, CurrentProcessor, Command);

    /// <summary>The file name of <see cref="CurrentCommand"/> if it is a native program, or else null.</summary>
    public static string? CurrentProgram => Read(Runspace.DefaultRunspace, Context, CurrentProcessor) is { } each && IsProgram(each) ? $"{each}" : null;

    /// <summary>The current scope of the calling thread's runspace. Its SessionStateProxy rejects calls while a script runs.</summary>
    public static SessionState CurrentSession => (SessionState)Read(Runspace.DefaultRunspace, Context, State)!;

    /// <summary>The runspace with which pwsh ends, or null in another host.</summary>
    public static Runspace? PrimaryRunspace => (Runspace?)((PropertyInfo)Primary!).GetValue(null);

    /// <summary>All runspaces of this process.</summary>
    public static IEnumerable<Runspace> Runspaces => (IEnumerable<Runspace>)((PropertyInfo)AllRunspaces!).GetValue(null)!;

    public static IDictionary Globals => (IDictionary)Read(Runspace.DefaultRunspace, Context, TopState, GlobalScope, Variables)!;

    /// <summary>The global variables of the calling thread's runspace if it belongs to ForEach-Object -Parallel, otherwise null.</summary>
    public static IDictionary? ParallelGlobals =>
        Runspace.DefaultRunspace?.Name?.StartsWith((string)((FieldInfo)TaskName!).GetValue(null)!, StringComparison.Ordinal) is true
            ? Globals
            : null;

    /// <summary>
    /// Whether Start-Process -PassThru succeeded without a new process. A failed start has the same error ID, category and exception
    /// type, so this compares with PowerShell's resource for the current UI culture.
    /// </summary>
    public static bool IsNoProcessError(ErrorRecord error) => Equals(error.Exception.Message, ((PropertyInfo)NoProcess!).GetValue(null));

    /// <summary>Returns why a feature is unavailable, or null.</summary>
    public static string? FindObstacle(EngineFeatures feature)
    {
        string names = string.Join(", ", Missing.Where(each => each.Features.HasFlag(feature)).Select(each => each.Name));
        string subject = feature switch
        {
            Consumers => "Receive-WiberMessage with -Group or -Queue",
            Handlers => "Register-WiberHandler",
            _ => "pipeline input",
        };
        return names.Length == 0 ? null : $"{subject} is unavailable, because this PowerShell lacks {names}; update the Wiber module";
    }

    /// <exception cref="CommandException">This PowerShell lacks a member that the feature needs.</exception>
    public static void Require(EngineFeatures feature)
    {
        if (FindObstacle(feature) is { } obstacle)
        {
            throw new CommandException(
                new Failure("UnsupportedPowerShell", ErrorCategory.NotImplemented, "Update the module.", EndsPipeline: true), obstacle);
        }
    }

    /// <summary>A hidden parameter would also receive the object, but then every object would bind to every cmdlet.</summary>
    public static PSObject? PipedObjectOf(PSCmdlet cmdlet) => (PSObject?)Read(cmdlet, PipedObject);

    /// <summary>Whether an argument was given without the name of its parameter.</summary>
    public static bool IsPositional(PSCmdlet cmdlet, string parameter) =>
        ReadAll(cmdlet.MyInvocation.BoundParameters, Positional).Contains(parameter);

    /// <summary>Returns the members that were added to an object, including hidden ones, or null if this PowerShell lacks the list.</summary>
    public static IEnumerable<PSMemberInfo>? FindInstanceMembers(PSObject value)
    {
        if (InstanceMembers is null)
        {
            return null;
        }

        // Any other object shares its members among its wrappers, and a lookup loads them into this one.
        if (value.ImmediateBaseObject is not (PSCustomObject or string))
        {
            _ = value.Methods["_"];
        }

        return InstanceMembers.GetValue(value) is { } members ? members as IEnumerable<PSMemberInfo> : [];
    }

    public static IScriptExtent? PositionOf(InvocationInfo call) => (IScriptExtent?)Read(call, Position);

    /// <summary>Whether the response to the command's last confirmation prompt was No, or with <paramref name="forAll"/> No to All.</summary>
    public static bool WasDeclined(PSCmdlet command, bool forAll = false) =>
        Equals(Read(command.CommandRuntime, Response), ((FieldInfo)(forAll ? NoToAll : No)!).GetValue(null));

    /// <summary>Whether the pipeline ends because a command such as Select-Object -First has enough, not by an error or Ctrl+C.</summary>
    public static bool IsSatisfied(ICommandRuntime runtime) => FindProcessors(runtime).Any(each =>
        UpstreamStop!.DeclaringType!.IsInstanceOfType(((ExceptionDispatchInfo?)Read(each, Runtime, Processor, Error))?.SourceException));

    /// <summary>Whether a cmdlet's terminating error or Ctrl+C has ended the pipeline.</summary>
    public static bool HasFailed(ICommandRuntime runtime) => Read(runtime, Processor, Error) is not null;

    /// <summary>
    /// Returns the cmdlet that receives a cmdlet's output, or null if a variable, a function or a program does.
    /// </summary>
    public static PSCmdlet? FindReceiver(ICommandRuntime runtime) => Read(runtime, OutputPipe, Downstream, Command) as PSCmdlet;

    /// <summary>Returns the commands that a cmdlet's output reaches, also through the function or script that calls it.</summary>
    public static IEnumerable<PipelineStage> FindStages(ICommandRuntime runtime) => FindProcessors(runtime).Select(each =>
        new PipelineStage(
            Read(each, Command) as PSCmdlet, $"{each}", Read(each, Runtime, Processor) != Read(runtime, Processor), IsProgram(each)));

    /// <summary>Returns the ForEach-Object -Parallel that a cmdlet's output reaches, or null.</summary>
    public static PSCmdlet? FindParallel(ICommandRuntime runtime) => FindStages(runtime).Select(stage => stage.Cmdlet)
        .FirstOrDefault(each => each?.GetType().FullName == ForEachObject && each.MyInvocation.BoundParameters.ContainsKey("Parallel"));

    /// <summary>Returns the PSDataCollection of the tasks of ForEach-Object -Parallel, or null with -AsJob.</summary>
    public static object? TasksOf(PSCmdlet parallel) => Read(parallel, ParallelTasks);

    public static void WatchTask(object task, EventHandler<PSInvocationStateChangedEventArgs> changed) =>
        ((EventInfo)TaskChanged!).AddEventHandler(task, changed);

    /// <summary>Returns the programs that a runspace is running. PowerShell owns them, and may dispose of them at any time.</summary>
    public static Process[] FindPrograms(Runspace runspace)
    {
        if (Read(runspace, RunningPipeline, Stopper) is not { } stopper)
        {
            return [];
        }

        lock (Read(stopper, StopperLock)!)
        {
            return
            [
                .. ReadAll(stopper, StopperStack).SelectMany(pipeline => ReadAll(pipeline, Commands))
                    .Where(IsProgram).Select(each => Read(each, NativeProcess)).OfType<Process>(),
            ];
        }
    }

    /// <summary>
    /// Runs an action while the script cannot pass its current command, and then stops the script. Stopping it first would kill its
    /// program without notice, and otherwise it would continue after a program that handles SIGTERM and exits with 0.
    /// </summary>
    /// <param name="runspace">The runspace.</param>
    /// <param name="action">Returns whether to stop the script.</param>
    public static void HoldAndStop(Runspace runspace, Func<bool> action)
    {
        if (Read(runspace, RunningPipeline, Stopper) is not { } stopper)
        {
            action();
            return;
        }

        lock (Read(stopper, StopperLock)!)
        {
            // PowerShell checks for a stop only at commands and loops, so the current command must throw when it ends.
            if (ReadAll(stopper, StopperStack).FirstOrDefault() is { } current)
            {
                ((FieldInfo)Error!).SetValue(current, ExceptionDispatchInfo.Capture(new PipelineStoppedException()));
            }

            if (action())
            {
                ((MethodInfo)Stop!).Invoke(stopper, null);
            }
        }
    }

    private static bool IsProgram(object processor) => NativeProcess!.DeclaringType!.IsInstanceOfType(processor);

    private static IEnumerable<object> FindProcessors(ICommandRuntime runtime)
    {
        for (object? next = Read(runtime, OutputPipe, Downstream); next is not null; next = Read(next, Runtime, OutputPipe, Downstream))
        {
            yield return next;
        }
    }

    private static MemberInfo? Find(string type, string name, EngineFeatures features)
    {
        const BindingFlags Any = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
        Type? owner = type.Contains(',', StringComparison.Ordinal) ? Type.GetType(type) : typeof(PSObject).Assembly.GetType(type);
        MemberInfo? member = owner?.GetMember(name, Any)
            .FirstOrDefault(each => each is not MethodInfo method || method.GetParameters().Length == 0);
        if (member is null)
        {
            Missing.Add(($"{type.Split('.')[^1]}.{name}", features));
        }

        return member;
    }

    private static object? Read(object? start, params MemberInfo?[] path) => path.Aggregate(start, (owner, member) => member switch
    {
        _ when owner is null => null,
        FieldInfo field => field.GetValue(owner),
        PropertyInfo property => property.GetValue(owner),
        _ => ((MethodInfo?)member)?.Invoke(owner, null),
    });

    private static IEnumerable<object> ReadAll(object owner, MemberInfo? list) => ((IEnumerable?)Read(owner, list))?.Cast<object>() ?? [];
}

/// <summary>A command that receives a cmdlet's output.</summary>
/// <param name="Cmdlet">Null for a program, and for a function or script without CmdletBinding.</param>
/// <param name="Text">Its name, or the text of a script block.</param>
/// <param name="IsOuter">Whether it belongs to the pipeline of a caller, which ends after the cmdlet's own.</param>
/// <param name="IsProgram">Whether it is a native program.</param>
internal sealed record PipelineStage(PSCmdlet? Cmdlet, string Text, bool IsOuter, bool IsProgram);

/// <summary>The features that need private members of PowerShell.</summary>
[Flags]
internal enum EngineFeatures
{
    PipelineInput = 1,
    Consumers = 2,
    Handlers = 4,
}
