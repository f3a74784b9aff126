using System.Text;
using Wiber.Tui.Handlers;

namespace Wiber.UnitTests.Tui;

public sealed class PowerShellPromptsTests
{
    [Theory]
    [InlineData("/opt/pwsh -File job.ps1", "S\ncalc", "-NonInteractive -File job.ps1")]
    [InlineData("PowerShell.exe job.ps1", "S\rcalc", "-NonInteractive job.ps1")]
    [InlineData("pwsh -l job.ps1", "S\ncalc", "-l -NonInteractive job.ps1")]
    [InlineData("pwsh job.ps1", "one line\r\n", "job.ps1")]
    [InlineData("python3 job.py", "S\ncalc", "job.py")]
    public void PowerShell_cannot_prompt_if_the_payload_has_several_lines(string command, string payload, string expected) =>
        Assert.Equal(expected.Split(' '), PowerShellPrompts.GuardArguments(command.Split(' '), Encoding.UTF8.GetBytes(payload)));
}
