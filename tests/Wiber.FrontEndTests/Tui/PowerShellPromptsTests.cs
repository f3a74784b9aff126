using System.Text;
using Wiber.Tui.Handlers;

namespace Wiber.FrontEndTests.Tui;

/// <summary>The rules of the guard. Payloads.Tests.ps1 tests it with PowerShell.</summary>
public sealed class PowerShellPromptsTests
{
    [Theory]
    [InlineData("/opt/pwsh -File job.ps1", "-NonInteractive -File job.ps1")]
    [InlineData("PowerShell.exe job.ps1", "-NonInteractive job.ps1")]
    [InlineData("pwsh -l job.ps1", "-l -NonInteractive job.ps1")]
    [InlineData("python3 job.py", "job.py")]
    public void Only_PowerShell_gets_the_option(string command, string expected) =>
        Assert.Equal(expected.Split(' '), PowerShellPrompts.Disable(command.Split(' ')));

    [Theory]
    [InlineData("S\n|calc", false)]
    [InlineData("x\r\n suspend \r|\ns\n|calc", false)]
    [InlineData("xy\b\bS\n|Sus\u00ADpend\n|\u24E2\n|calc", false)]
    [InlineData("a\n\n \n{\nsend\nпривет\n你好\n—\n€\n😀\nS\r\n", false)]
    [InlineData("h\n|Anhalten\n|暂停(S)\n|1\nfile(s)\ncalc", true)]
    public void The_input_pauses_after_each_line_that_could_suspend(string parts, bool isTranslated)
    {
        byte[] input = Encoding.UTF8.GetBytes(parts.Replace("|", "", StringComparison.Ordinal));

        int[] ends = [0, .. SuspendLines.Find(input, isTranslated), input.Length];

        Assert.Equal(parts.Split('|'), ends.Zip(ends[1..], (start, end) => Encoding.UTF8.GetString(input.AsSpan(start..end))));
    }

    [Theory]
    [InlineData("powershell", "", true)]
    [InlineData("job", "/opt/pwsh ./job", true)]
    [InlineData("dotnet", "dotnet /tools/pwsh.dll -File job -NonInteractive", true)]
    [InlineData("pwsh", "pwsh job.ps1 -NonInteractive", true)]
    [InlineData("pwsh", "pwsh -ExecutionPolicy Bypass -noni -File job.ps1", false)]
    [InlineData("pwsh", "pwsh -s -NoLogo -NoProfile", false)]
    [InlineData("grep", "grep pwsh", false)]
    public void A_PowerShell_without_the_option_can_prompt(string name, string commandLine, bool expected) =>
        Assert.Equal(expected, PowerShellPrompts.CanPrompt(name, commandLine));
}
