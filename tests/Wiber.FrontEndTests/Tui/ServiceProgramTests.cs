using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client.Lifecycle;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Workers;

namespace Wiber.FrontEndTests.Tui;

/// <summary>Goal: services and their installers start the intended programs. Method: files in a temporary folder.</summary>
public sealed class ServiceProgramTests : IDisposable
{
    private static readonly string Pwsh = OperatingSystem.IsWindows() ? "pwsh.exe" : "pwsh";

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber programs ").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_system_tool_is_never_taken_from_the_current_directory()
    {
        string stray = Path.GetFileName(Directory.GetFiles(".")[0]);

        string found = SystemProgram.Locate(stray, $".{Path.PathSeparator}");

        Assert.False(File.Exists(found), found);
        string tool = Create(stray);
        Assert.Equal(OperatingSystem.IsWindows() ? tool : found, SystemProgram.Locate(stray, _folder));
        Assert.True(OperatingSystem.IsWindows() || ProgramFile.LetExecute(tool));
        Assert.Equal(tool, SystemProgram.Locate(stray, $".{Path.PathSeparator}{_folder}"));
    }

    [Fact]
    public void A_script_without_an_interpreter_is_not_a_program()
    {
        string script = Create("job.ps1");
        Assert.True(OperatingSystem.IsWindows() || ProgramFile.LetExecute(script));

        Assert.Contains("interpreter", Assert.Throws<CommandException>(() => ProgramCheck.Require(script)).Message, StringComparison.Ordinal);
        ProgramCheck.Require(Environment.ProcessPath!);
    }

    [Fact]
    public void The_script_of_PowerShell_must_exist()
    {
        string pwsh = Path.Combine(_folder, Pwsh);
        File.Copy(Environment.ProcessPath!, pwsh);

        Assert.Throws<CommandException>(() => ProgramCheck.Require(pwsh, "-NoProfile", "-File", "missing.ps1"));
        ProgramCheck.Require(pwsh, "-f", Create("job.ps1"), "-File", "missing.ps1");
        ProgramCheck.Require(pwsh, "-Command", "Get-ChildItem", "-File", "missing.ps1");
    }

    [Fact]
    public void A_worker_finds_PowerShell_after_an_update()
    {
        string[] shell = [Create("dotnet"), Create("tools", ".store", "powershell", "7.4.0", "pwsh.dll")];
        var worker = new WorkerDefinition { Start = [.. shell, "-Command"], PowerShellWords = 2, Command = "", Directory = "", Config = "", Path = _folder };
        string[] successors = [Create("tools", Pwsh), Create(Pwsh)];
        Assert.Equal(worker.Start, Resolve());

        File.Delete(shell[1]);
        foreach (string successor in successors)
        {
            Assert.Equal([successor, "-Command"], Resolve());
            File.Delete(successor);
        }

        Assert.Throws<IOException>(Resolve);

        string[] Resolve()
        {
            ProcessStartInfo start = WorkerCommand.Resolve(worker, _ => { });
            return [start.FileName, .. start.ArgumentList];
        }
    }

    [Fact]
    public void A_service_gets_the_program_of_a_tool_instead_of_its_shim()
    {
        var cli = new ProgramFile("wiber", "none");

        Assert.Equal(Create(".store", "wiber", "1.0", "node", cli.FileName), cli.FindBeside(Create(cli.FileName)));
    }

    [Fact]
    public async Task A_restart_command_keeps_its_quotation_marks()
    {
        string file = Path.Combine(_folder, "a b");

        await ShellCommand.RunAsync($"echo restarted> \"{file}\"", default);

        Assert.Equal(["restarted"], await File.ReadAllLinesAsync(file));
    }

    private string Create(params string[] parts)
    {
        string file = Path.Combine([_folder, .. parts]);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, "text");
        return file;
    }
}
