using Wiber.Admin.Processes;
using Wiber.Protocol.Files;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Handlers;

namespace Wiber.Tui.Workers;

/// <summary>Checks a service's program in advance. Otherwise the service would look healthy until its first job.</summary>
internal static class ProgramCheck
{
    private const int HeaderBytes = 256;

    /// <exception cref="CommandException">The current account cannot execute the program, or no service can.</exception>
    public static void Require(params string[] command)
    {
        string program = command[0];
        string? file = Find(program);
        string? problem = file is null
            ? $"{program} is not a file that {Environment.UserName} can execute, in the current directory or on the PATH"
            : IsStorePackage(file)
            ? $"{file} belongs to a Microsoft Store (MSIX) package, which a service cannot start; install the program for all users, "
                + "from its MSI or zip package, and specify its full path"
            : FindFormatProblem(file) ?? FindScriptProblem(command);
        if (problem is not null)
        {
            throw new CommandException(ExitCode.Usage, problem);
        }
    }

    /// <summary>Matches both a package's own folder and that of the app execution aliases.</summary>
    public static bool IsStorePackage(string path) => path.Contains(@"\WindowsApps\", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the executable file of a program in the current directory or on the PATH, or null.</summary>
    private static string? Find(string program)
    {
        string[] path = Path.GetFileName(program) == program ? (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator) : [];
        string[] names = !OperatingSystem.IsWindows() ? [program] : Path.HasExtension(program) ? [program, $"{program}.exe"] : [$"{program}.exe"];
        return path.Prepend(Environment.CurrentDirectory)
            .SelectMany(folder => names.Select(name => Path.Combine(folder, name)))
            .FirstOrDefault(SystemProgram.IsExecutable);
    }

    /// <summary>After -Command or a script, -File is not an option of PowerShell.</summary>
    private static string? FindScriptProblem(string[] command) =>
        PowerShellPrompts.IsPowerShell(command[0])
        && Array.FindIndex(command, word => IsOption(word, "-File") || IsOption(word, "-CommandWithArgs")
            || word.EndsWith(".ps1", StringComparison.OrdinalIgnoreCase)) is > 0 and var index
        && command[index..] is [var option, not "-" and var script, ..]
        && IsOption(option, "-File") && !File.Exists(script.Replace('\\', Path.DirectorySeparatorChar))
            ? $"{Environment.UserName} cannot find the script {Path.Combine(Environment.CurrentDirectory, script)}; correct the path, or grant access"
            : null;

    private static bool IsOption(string word, string option) => word.Length > 1 && option.StartsWith(word, StringComparison.OrdinalIgnoreCase);

    private static string? FindFormatProblem(string file)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        try
        {
            using FileStream stream = SharedFile.OpenRead(file);
            header = header[..stream.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false)];
        }
        catch (UnauthorizedAccessException)
        {
            // Unix executes a binary without the right to read it.
            return OperatingSystem.IsWindows() ? $"{Environment.UserName} cannot read {file}; grant access, or use another account" : null;
        }

        // Linux can be configured for any binary format.
        bool isProgram = OperatingSystem.IsWindows()
            ? header.StartsWith("MZ"u8) || Path.GetExtension(file).ToUpperInvariant() is ".CMD" or ".BAT"
            : header.StartsWith("#!"u8) || header.Contains((byte)0);
        return isProgram ? null : $"{file} is not a program; specify its interpreter first, as in: pwsh -File job.ps1";
    }
}
