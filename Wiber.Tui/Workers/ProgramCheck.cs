using System.Runtime.InteropServices;
using Wiber.Client.Files;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Workers;

/// <summary>Checks a service's program in advance. Otherwise the service would look healthy until its first job.</summary>
internal static partial class ProgramCheck
{
    private const int ExecuteAccess = 1;
    private const int HeaderBytes = 256;

    /// <exception cref="CommandException">The current account cannot execute the program, or no service can.</exception>
    public static void Require(string program)
    {
        string[] path = Path.GetFileName(program) == program ? (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator) : [];
        string[] names = !OperatingSystem.IsWindows() ? [program] : Path.HasExtension(program) ? [program, $"{program}.exe"] : [$"{program}.exe"];
        string? file = path.Prepend(Environment.CurrentDirectory)
            .SelectMany(folder => names.Select(name => Path.Combine(folder, name)))
            .FirstOrDefault(each => File.Exists(each) && (OperatingSystem.IsWindows() || Access(each, ExecuteAccess) == 0));
        string? problem = file is null
            ? $"{program} is not a file that {Environment.UserName} can execute, in the current directory or on the PATH"
            : IsStorePackage(file)
            ? $"{file} belongs to a Microsoft Store (MSIX) package, which a service cannot start; install the program for all users, "
                + "from its MSI or zip package"
            : FindFormatProblem(file);
        if (problem is not null)
        {
            throw new CommandException(ExitCode.Usage, problem);
        }
    }

    /// <summary>Matches both a package's own folder and that of the app execution aliases.</summary>
    public static bool IsStorePackage(string path) => path.Contains(@"\WindowsApps\", StringComparison.OrdinalIgnoreCase);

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

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);
}
