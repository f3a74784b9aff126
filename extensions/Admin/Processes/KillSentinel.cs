using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Wiber.Admin.Processes;

/// <summary>
/// Kills the programs of running attempts when this process ends, as a job object does on Windows. A shell reads its targets from
/// a pipe, and searches /proc for them and their descendants at end of file. It does nothing outside Linux. Thread-safe.
/// </summary>
/// <remarks>
/// PR_SET_PDEATHSIG follows the starting thread and omits grandchildren, and a program on a terminal has no process group of its
/// own.
/// </remarks>
internal static class KillSentinel
{
    /// <summary>The environment variable that marks the processes of one attempt, even after their parent has exited.</summary>
    public const string TagVariable = "WIBER_ATTEMPT_TAG";

    // A suspended process can neither start a child that the search would miss, nor react to the end of another.
    private const string Script = $$"""
        exec >/dev/null 2>&1
        trap '' HUP INT QUIT TERM
        grep=$1 targets='none|' suspended=' '
        while read -r change target; do
            case $change in
                +) targets="$targets$target|" ;;
                -) targets="${targets%%"|$target|"*}|${targets#*"|$target|"}" ;;
            esac
        done
        [ "$targets" != 'none|' ] || exit
        targets=${targets%|}
        until [ "$searched" = "$targets" ]; do
            searched=$targets
            for file in $("$grep" -lE "^P?Pid:.($targets)$" [0-9]*/status
                "$grep" -lE "{{TagVariable}}=($targets)" [0-9]*/environ); do
                pid=${file%/*}
                case $suspended in
                    *" $pid "*) ;;
                    *) kill -STOP $pid && suspended="$suspended$pid " targets="$targets|$pid" ;;
                esac
            done
        done
        kill -KILL $suspended
        """;

    private static readonly object Gate = new();
    private static readonly HashSet<string> Targets = [];
    private static Process? _shell;

    /// <summary>Marks a program before it starts, so that it is never unknown to the sentinel.</summary>
    /// <returns>The target, for <see cref="Remove"/>.</returns>
    public static string Add(ProcessStartInfo start)
    {
        // The letter keeps a process ID from matching the start of a tag.
        string tag = $"t{Guid.NewGuid():N}";
        if (OperatingSystem.IsLinux())
        {
            start.Environment[TagVariable] = tag;
        }

        return Add(tag);
    }

    /// <summary>Adds a running process. Remove it when it has exited, because its ID will be reused.</summary>
    /// <returns>The target, for <see cref="Remove"/>.</returns>
    public static string Add(int pid) => Add(pid.ToString(CultureInfo.InvariantCulture));

    public static void Remove(string target)
    {
        lock (Gate)
        {
            if (Targets.Remove(target))
            {
                _ = TrySend(_shell, $"- {target}\n");
            }
        }
    }

    /// <summary>Kills a target and its descendants now, with a shell of its own, and waits for that shell.</summary>
    public static void Kill(string target, TimeSpan timeout)
    {
        using Process? shell = OperatingSystem.IsLinux() ? Start([target]) : null;
        shell?.StandardInput.BaseStream.Close();
        _ = shell?.WaitForExit(timeout);
    }

    private static string Add(string target)
    {
        lock (Gate)
        {
            if (OperatingSystem.IsLinux() && Targets.Add(target) && !TrySend(_shell, $"+ {target}\n"))
            {
                // This is the first shell, or replaces one that was killed.
                _shell?.Dispose();
                _shell = Start(Targets);
            }
        }

        return target;
    }

    private static Process? Start(IEnumerable<string> targets)
    {
        // In its own session, the shell survives a SIGKILL to the worker's process group. The last words are $0 and $1.
        string[] script = ["/bin/sh", "-c", Script, "sentinel", SystemProgram.Locate("grep")];
        string[] command = SystemProgram.Locate("setsid") is var setsid && File.Exists(setsid) ? [setsid, .. script] : script;
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            StandardInputEncoding = Encoding.ASCII,
            WorkingDirectory = "/proc",
        };
        start.Environment.Clear();
        try
        {
            var shell = Process.Start(start);
            _ = TrySend(shell, string.Concat(targets.Select(target => $"+ {target}\n")));
            return shell;
        }
        catch (Win32Exception)
        {
            // Only a minimal container lacks a shell, and its programs end with the worker.
            return null;
        }
    }

    private static bool TrySend(Process? shell, string lines)
    {
        try
        {
            shell?.StandardInput.BaseStream.Write(Encoding.ASCII.GetBytes(lines));
            return shell is not null;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
