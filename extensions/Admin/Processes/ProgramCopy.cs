using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Protocol.Files;

namespace Wiber.Admin.Processes;

/// <summary>
/// A copy of the daemon's files for running nodes, where no update touches it. Without one, Windows would not let anybody replace a
/// program that runs, and .NET would miss the parts of a portable one that it reads late. The copy goes when no node uses it any more and
/// another one is made.
/// </summary>
internal sealed class ProgramCopy : IDisposable
{
    /// <summary>Open by the one that makes and removes copies.</summary>
    private const string TurnName = "turn";

    private const int NameBytes = 8;
    private static readonly TimeSpan TurnPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TurnInterval = TimeSpan.FromMilliseconds(20);

    private readonly FileStream? _hold;

    private ProgramCopy(string program, FileStream? hold)
    {
        Program = program;
        _hold = hold;
    }

    /// <summary>The program to start; the one that was asked for where no copy is needed or can be had.</summary>
    public string Program { get; }

    /// <summary>The folder of the copies of this user.</summary>
    private static string Home => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "wiber",
        "programs");

    /// <summary>What the daemon is started from. One that was named is run as it is.</summary>
    /// <param name="named">The daemon's executable; null to look for it.</param>
    /// <exception cref="FileNotFoundException">It was not found.</exception>
    public static ProgramCopy TakeDaemon(string? named)
    {
        bool isNamed = named is not null || Environment.GetEnvironmentVariable(NodeExecutable.PathVariable) is { Length: > 0 };
        string program = named ?? NodeExecutable.Locate();
        return isNamed ? new ProgramCopy(program, hold: null) : Take(program);
    }

    /// <summary>Takes the copy of a program, which is made if there is none; it stays until this is disposed of, and while it runs.</summary>
    public static ProgramCopy Take(string program) => IsNeeded(program) && Path.IsPathRooted(Home)
        ? Take(program, Home)
        : new ProgramCopy(program, hold: null);

    /// <inheritdoc cref="Take(string)"/>
    internal static ProgramCopy Take(string program, string home)
    {
        try
        {
            Directory.CreateDirectory(home);
            using FileStream turn = WaitForTurn(home);
            string folder = Path.Combine(home, NameOf(program));
            FileStream? hold = ProgramHold.TryHold(folder);
            if (hold is null)
            {
                RemoveUnused(home);
                DaemonFiles.Copy(program, folder);
                File.WriteAllBytes(Path.Combine(folder, ProgramHold.FileName), []);
                hold = ProgramHold.TryHold(folder);
            }

            return new ProgramCopy(Path.Combine(folder, Path.GetFileName(program)), hold);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The disk is full, or the folder closed: the program itself does as well.
            return new ProgramCopy(program, hold: null);
        }
    }

    public void Dispose() => _hold?.Dispose();

    private static bool IsNeeded(string program) =>
        OperatingSystem.IsWindows() || ProgramFile.IsPortable(program) || HasOwnRuntime(program) || !ProgramFile.LetExecute(program);

    /// <summary>True for a ReadyToRun program, which loads assemblies from its folder for as long as it runs.</summary>
    private static bool HasOwnRuntime(string program) =>
        File.Exists(Path.Combine(Path.GetDirectoryName(program)!, "System.Private.CoreLib.dll"));

    /// <summary>One that differs for each build, also where an update has the same path.</summary>
    private static string NameOf(string program)
    {
        IEnumerable<string> files = DaemonFiles.List(program).Order(StringComparer.Ordinal).Select(path => new FileInfo(path))
            .Select(file => string.Create(CultureInfo.InvariantCulture, $"{file.FullName}|{file.Length}|{file.LastWriteTimeUtc.Ticks}"));
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', files))).AsSpan(0, NameBytes));
    }

    /// <exception cref="IOException">Another start has it for too long.</exception>
    private static FileStream WaitForTurn(string home)
    {
        long deadline = Environment.TickCount64 + (long)TurnPatience.TotalMilliseconds;
        while (true)
        {
            try
            {
                return new FileStream(Path.Combine(home, TurnName), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException) when (Environment.TickCount64 < deadline)
            {
                Thread.Sleep(TurnInterval);
            }
        }
    }

    private static void RemoveUnused(string home)
    {
        foreach (string folder in Directory.EnumerateDirectories(home))
        {
            try
            {
                string hold = Path.Combine(folder, ProgramHold.FileName);
                if (File.Exists(hold))
                {
                    // Refused while anyone has it open. Without it the copy counts as none, also if the rest cannot be removed yet.
                    new FileStream(hold, FileMode.Open, FileAccess.ReadWrite, FileShare.None, 1, FileOptions.DeleteOnClose).Dispose();
                }

                SharedFile.DeleteFolder(folder);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                // It is in use.
            }
        }
    }
}

/// <summary>The daemon with all that it needs to run, and nothing else that lies in its folder.</summary>
internal static class DaemonFiles
{
    private const string Libraries = "runtimes";
    private const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private const UnixFileMode Usable = Readable | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>The files of a program, or of the module with this manifest.</summary>
    public static IEnumerable<string> List(string program)
    {
        string folder = Path.GetDirectoryName(program)!;
        string name = Path.GetFileNameWithoutExtension(program);
        IEnumerable<string> own = Directory.EnumerateFiles(folder).Where(file =>
            file == program
            || Path.GetFileName(file) == $"{name}.deps.json"
            || Path.GetFileName(file) == $"{name}.runtimeconfig.json"
            || Path.GetExtension(file) is ".dll" or ".so" or ".dylib"
            || (Path.GetExtension(program), Path.GetExtension(file)) is (".psd1", ".ps1xml"));
        string libraries = Path.Combine(folder, Libraries);
        return Directory.Exists(libraries) ? own.Concat(Directory.EnumerateFiles(libraries, "*", SearchOption.AllDirectories)) : own;
    }

    /// <summary>Copies them. Every user of the machine may run the copy.</summary>
    public static void Copy(string program, string target)
    {
        string source = Path.GetDirectoryName(program)!;
        foreach (string file in List(program))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(source, file));
            CreateFolder(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy, overwrite: true);
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(copy, file == program ? Usable : Readable);
            }
        }
    }

    /// <summary>Durably creates a directory and its parents. It ignores the umask, which could lock out a service account.</summary>
    public static void CreateFolder(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        string? parent = Path.GetDirectoryName(Path.GetFullPath(path));
        if (parent is not null)
        {
            CreateFolder(parent);
        }

        Directory.CreateDirectory(path);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, Usable);
            DurableFile.SyncFolderIfSupported(parent!);
        }
    }
}
