using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Wiber.Admin.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Tui.Handlers;

/// <summary>
/// PowerShell reads the response to a prompt from its standard input. One line of a payload can choose "Suspend" at a confirmation,
/// and the following lines then run as commands. Only -NonInteractive prevents that; no environment variable does.
/// </summary>
internal static partial class PowerShellPrompts
{
    public const string Reason =
        "the job was stopped, because a line of its payload could choose Suspend at a PowerShell prompt, which executes the following "
        + "lines; start PowerShell with -NonInteractive, or pass the payload in a file with --payload-file";

    public static bool IsPowerShell(string program) =>
        Path.GetFileName(program).ToLowerInvariant() is "pwsh" or "pwsh.exe" or "pwsh-preview" or "pwsh-lts" or "powershell" or "powershell.exe";

    /// <summary>Returns a command's arguments, with -NonInteractive if it is PowerShell itself. -Login must stay the first.</summary>
    public static IEnumerable<string> Disable(IReadOnlyList<string> command) =>
        !IsPowerShell(command[0]) ? command.Skip(1)
        : command is [_, { Length: > 1 } first, ..] && "-login".StartsWith(first, StringComparison.OrdinalIgnoreCase)
            ? [first, "-NonInteractive", .. command.Skip(2)]
            : ["-NonInteractive", .. command.Skip(1)];

    /// <summary>Whether a process or one of its descendants is a PowerShell that can prompt.</summary>
    public static bool ArePossibleUnder(int root, DateTime startedUtc)
    {
        List<int> tree = [root];
        while (ProcessControl.Current.FindChildren(tree).Except(tree).ToList() is [_, ..] found)
        {
            tree.AddRange(found);
        }

        return tree.Any(pid => CanPrompt(pid, startedUtc));
    }

    /// <summary>A process has the name of its script after a #! line, and the .NET tool runs in dotnet.</summary>
    public static bool CanPrompt(string name, string commandLine) =>
        (IsPowerShell(name) || IsPowerShell(commandLine.Split(' ')[0]) || commandLine.Contains("pwsh.dll", StringComparison.OrdinalIgnoreCase))
        && !OptionOrScript().Match(commandLine).Groups["option"].Success;

    private static bool CanPrompt(int pid, DateTime startedUtc)
    {
        try
        {
            using var process = Process.GetProcessById(pid);

            // Windows keeps the ID of a parent that has exited, and reuses it. The margin covers a correction of the clock.
            if (OperatingSystem.IsWindows() && process.StartTime.ToUniversalTime() < startedUtc.AddMinutes(-1))
            {
                return false;
            }

            // A process that is exiting has an empty command line. One that cannot be read counts as having no options.
            return ProcessQuery.CommandLineOf(pid) is not "" and var line && CanPrompt(process.ProcessName, line ?? "");
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return false;
        }
    }

    /// <summary>An option after the script belongs to the script. Start-Job uses -s, with a standard input of its own.</summary>
    [GeneratedRegex("""(\s"?(--?|/)((?<option>noni[a-z]*|s(?= -NoLogo))|f(ile?)?|c(om[a-z]*|wa)?)|\.ps1)"?(\s|$)""", RegexOptions.IgnoreCase)]
    private static partial Regex OptionOrScript();
}
