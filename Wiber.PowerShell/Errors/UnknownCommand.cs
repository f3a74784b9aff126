using System.Management.Automation;
using System.Reflection;
using System.Text.RegularExpressions;
using Wiber.Client.Text;

namespace Wiber.PowerShell.Errors;

/// <summary>
/// Adds the remedy to PowerShell's error for a cmdlet that the module does not have, such as Clear-WiberQueue. An alias for each
/// guess would be a permanent name.
/// </summary>
internal sealed partial class UnknownCommand : PSCmdlet
{
    private static readonly (string Names, string Advice)[] Advice =
    [
        ("(Set|Update|Edit)-WiberSchedule",
            "To change a schedule, run: Get-WiberSchedule NAME | New-WiberSchedule -Cron CRON -Force"),
        ("(Clear|Purge)-Wiber(Queue|Job)", "To cancel the unfinished jobs of a queue, run: Get-WiberJob QUEUE | Stop-WiberJob"),
        ("(New|Add|Submit|Send|Invoke)-WiberJob", "To start a job, run: Start-WiberJob QUEUE PAYLOAD"),
        ("(Retry|Resume|Redo)-WiberJob", "To retry dead jobs, run: Get-WiberJob QUEUE -State Dead | Restart-WiberJob"),
        ("Suspend-WiberJob", "To pause all jobs of a queue, run: Suspend-WiberQueue QUEUE"),
        ("Get-WiberJob(Output|Result|Log)", "To get the output of a job, run: Receive-WiberJob QUEUE ID"),
        ("Get-Wiber(Dead|Failed)Job", "To list dead jobs, run: Get-WiberJob -State Dead"),
        ("Get-Wiber(Run|JobHistory|ScheduleHistory)", "To list the runs of a schedule, run: (Get-WiberSchedule NAME).RecentRuns"),
        ("(Start|New|Add|Register)-WiberWorker",
            "Register-WiberHandler runs jobs in this session, and Install-WiberWorker as a service."),
        ("(Get|Test)-Wiber(Status|Health|Problem|Alert)",
            "Get-WiberCluster shows the state, and Test-WiberCluster the problems."),
    ];

    /// <summary>Receives all arguments, so that none causes an error of its own.</summary>
    [Parameter(ValueFromRemainingArguments = true)]
    public object?[]? Arguments { get; set; }

    /// <summary>Handles <see cref="CommandInvocationIntrinsics.CommandNotFoundAction"/>, unless another handler has.</summary>
    public static void OnNotFound(object? sender, CommandLookupEventArgs lookup)
    {
        if (lookup.Command is null && Name().IsMatch(lookup.CommandName))
        {
            lookup.Command = new CmdletInfo(lookup.CommandName, typeof(UnknownCommand));
        }
    }

    protected override void BeginProcessing()
    {
        string name = MyInvocation.MyCommand.Name;
        var error =
            new CommandNotFoundException($"The Wiber module has no cmdlet {name}. {FindAdvice(name)}") { CommandName = name };
        ThrowTerminatingError(new ErrorRecord(error, nameof(CommandNotFoundException), ErrorCategory.ObjectNotFound, name));
    }

    private static string FindAdvice(string name)
    {
        if (Array.Find(Advice, each => Regex.IsMatch(name, $"^{each.Names}s?$", RegexOptions.IgnoreCase)).Advice is { } advice)
        {
            return advice;
        }

        string[] known =
            [.. typeof(UnknownCommand).Assembly.GetExportedTypes().SelectMany(NamesOf).Order(StringComparer.Ordinal)];
        string noun = name[name.IndexOf('-', StringComparison.Ordinal)..].TrimEnd('s');
        string[] related = Array.FindAll(known, each => each.EndsWith(noun, StringComparison.OrdinalIgnoreCase));
        return related.Length > 0 ? $"It has {string.Join(", ", related)}."
            : Spelling.FindNearest(name, known) is { } nearest ? $"Did you mean {nearest}?"
            : "For an overview, run: Get-Help about_Wiber";
    }

    private static IEnumerable<string> NamesOf(Type type) => type.GetCustomAttribute<CmdletAttribute>() is { } cmdlet
        ? [$"{cmdlet.VerbName}-{cmdlet.NounName}", .. type.GetCustomAttribute<AliasAttribute>()?.AliasNames ?? []]
        : [];

    [GeneratedRegex("^[a-z]+-Wiber[a-z]+$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Name();
}
