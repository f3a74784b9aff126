using System.Runtime.Versioning;
using System.Security;
using System.Text;
using Wiber.Platform;

namespace Wiber.Admin.Services;

/// <summary>A daily job in the Windows Task Scheduler. It runs as SYSTEM, which needs no password and no login.</summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsTask(string name) : IDailyJob
{
    private const string Scheduler = "schtasks.exe";

    public string Programs =>
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.ProgramFiles), "Wiber", "services", name);

    public async Task InstallAsync(string[] command, TimeOnly time, string writable, CancellationToken cancellationToken)
    {
        // The options of schtasks.exe limit a command to 261 characters, and cannot repeat a missed run.
        string definition = Path.Combine(Programs, "task.xml");
        await File.WriteAllTextAsync(definition, Define(command, time: null), Encoding.Unicode, cancellationToken).ConfigureAwait(false);
        var trial = new TaskTrial((arguments, token) => ServiceTool.SucceedAsync(Scheduler, arguments, token), TimeSpan.FromSeconds(1));
        if (await trial.RunAsync(name, definition, cancellationToken).ConfigureAwait(false) is not 0 and var result)
        {
            // The scheduler keeps no output. A run as the caller shows the errors that do not depend on the account.
            await ServiceTool.SucceedAsync(command[0], command[1..], cancellationToken).ConfigureAwait(false);
            throw new SetupException(
                $"{name} was not scheduled: it works for {Environment.UserName}, but fails as SYSTEM (result 0x{result:X}), which has no "
                + $"mapped drives and reaches a share as {Environment.MachineName}$; specify local or UNC paths, and grant that account "
                + $"access to {writable} and cluster.toml");
        }

        await File.WriteAllTextAsync(definition, Define(command, time), Encoding.Unicode, cancellationToken).ConfigureAwait(false);
        await ServiceTool.SucceedAsync(Scheduler, ["/create", "/tn", name, "/xml", definition, "/f"], cancellationToken)
            .ConfigureAwait(false);
    }

    public async Task<bool> ExistsAsync(CancellationToken cancellationToken) =>
        (await ServiceTool.RunAsync(Scheduler, ["/query", "/tn", name], cancellationToken).ConfigureAwait(false)).ExitCode == 0;

    public async Task<bool> RemoveAsync(CancellationToken cancellationToken)
    {
        if (!await ExistsAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        await ServiceTool.SucceedAsync(Scheduler, ["/delete", "/tn", name, "/f"], cancellationToken).ConfigureAwait(false);
        return true;
    }

    private static string DefineTrigger(TimeOnly time) => $"""
        <CalendarTrigger>
          <StartBoundary>2020-01-01T{time.Hour:00}:{time.Minute:00}:00</StartBoundary>
          <ScheduleByDay><DaysInterval>1</DaysInterval></ScheduleByDay>
        </CalendarTrigger>
        """;

    private static string Define(string[] command, TimeOnly? time) => $"""
        <?xml version="1.0" encoding="UTF-16"?>
        <Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
          <Triggers>{(time is { } daily ? DefineTrigger(daily) : "")}</Triggers>
          <Principals>
            <Principal id="System"><UserId>S-1-5-18</UserId></Principal>
          </Principals>
          <Settings>
            <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
            <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
            <StartWhenAvailable>true</StartWhenAvailable>
            <RestartOnFailure><Interval>PT5M</Interval><Count>9</Count></RestartOnFailure>
          </Settings>
          <Actions Context="System">
            <Exec>
              <Command>{SecurityElement.Escape(WindowsServices.CommandLineOf(command[..1]))}</Command>
              <Arguments>{SecurityElement.Escape(WindowsServices.CommandLineOf(command[1..]))}</Arguments>
            </Exec>
          </Actions>
        </Task>
        """;
}
