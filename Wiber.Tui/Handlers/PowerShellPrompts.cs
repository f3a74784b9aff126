namespace Wiber.Tui.Handlers;

/// <summary>
/// PowerShell reads the response to a prompt from its standard input. One line of a payload can choose "Suspend" at a confirmation,
/// and the following lines then run as commands.
/// </summary>
internal static class PowerShellPrompts
{
    /// <summary>
    /// Returns a command's arguments, with -NonInteractive if PowerShell gets several lines. A script can still read a single line
    /// with Read-Host.
    /// </summary>
    public static IEnumerable<string> GuardArguments(IReadOnlyList<string> command, ReadOnlySpan<byte> input) =>
        Path.GetFileName(command[0]).ToLowerInvariant() is "pwsh" or "pwsh.exe" or "pwsh-preview" or "powershell" or "powershell.exe"
        && input.TrimEnd("\r\n"u8).ContainsAny("\r\n"u8)
            ? Insert([.. command.Skip(1)])
            : command.Skip(1);

    /// <summary>-Login is valid only as the first argument.</summary>
    private static string[] Insert(string[] arguments) =>
        arguments is [{ Length: > 1 } first, .. var rest] && "-login".StartsWith(first, StringComparison.OrdinalIgnoreCase)
            ? [first, "-NonInteractive", .. rest]
            : ["-NonInteractive", .. arguments];
}
