using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Wiber.Admin.Processes;

/// <summary>
/// Where a program of Wiber is: next to the running one; in <c>node/</c> beside that, where a module has one for each system; in the build
/// output of a source tree the running one lies in, of its own build configuration first; else the portable one, which needs .NET.
/// </summary>
/// <param name="name">The program's name on the command line.</param>
/// <param name="project">The folder of its sources, relative to the root of the tree.</param>
internal sealed class ProgramFile(string name, string project)
{
    private const string TargetFramework = "net11.0";
    private const string PortableExtension = ".dll";

    /// <summary>Where <c>dotnet tool</c> has the files of its tools, beside what starts them.</summary>
    public const string ToolStore = ".store";

    /// <summary>The name of its file on this system.</summary>
    public string FileName { get; } = OperatingSystem.IsWindows() ? $"{name}.exe" : name;

    /// <summary>True for a program that <c>dotnet</c> runs.</summary>
    public static bool IsPortable(string path) => Path.GetExtension(path) == PortableExtension;

    /// <summary>
    /// The folders from which the running program is. A host such as PowerShell has one of its own, so this library's counts as well.
    /// </summary>
    [UnconditionalSuppressMessage("SingleFile", "IL3000", Justification = "A program in one file has no such directory, and an empty one is left out.")]
    public static string[] FindRunning() =>
        ((string?[])[Path.GetDirectoryName(typeof(ProgramFile).Assembly.Location), AppContext.BaseDirectory])
        .OfType<string>()
        .Where(directory => directory.Length > 0)
        .Select(Path.TrimEndingDirectorySeparator)
        .Distinct()
        .ToArray();

    /// <summary>The program's path; null if it is in none of the places.</summary>
    /// <param name="directories">The folders from which the running program is.</param>
    public string? Find(IEnumerable<string> directories) => directories.SelectMany(ListCandidates).FirstOrDefault(File.Exists);

    /// <summary>This program where another one was installed together with it; null if it is not there.</summary>
    /// <param name="installed">The other one: a file, a link to it, or what <c>dotnet tool</c> made to start it; or null.</param>
    public string? FindBeside(string? installed)
    {
        if (installed is null)
        {
            return null;
        }

        string target = File.ResolveLinkTarget(installed, returnFinalTarget: true)?.FullName ?? installed;
        string store = Path.Combine(Path.GetDirectoryName(installed)!, ToolStore, Path.GetFileNameWithoutExtension(installed));
        string[] stored = target == installed && Directory.Exists(store) ? [FileName, name + PortableExtension] : [];

        // The store comes first, because a tool's shim does not work when it is copied.
        return stored.SelectMany(file => Directory.EnumerateFiles(store, file, SearchOption.AllDirectories)).FirstOrDefault()
            ?? Find([Path.GetDirectoryName(target)!]);
    }

    /// <summary>How a program is started: by itself, or by <c>dotnet</c> if it is a portable one.</summary>
    /// <param name="path">What <see cref="Find"/> answered. Further arguments go behind those that are there.</param>
    public static ProcessStartInfo StartOf(string path)
    {
        bool isPortable = IsPortable(path);
        var start = new ProcessStartInfo(isPortable ? DotnetRoot.FindProgram() : path) { UseShellExecute = false };
        if (isPortable)
        {
            start.ArgumentList.Add(path);
        }
        else if (!OperatingSystem.IsWindows())
        {
            // Without it the start says what is missing.
            _ = LetExecute(path);
        }

        DotnetRoot.SetFor(start);
        return start;
    }

    /// <summary>What unpacked a program may have lost its right to be executed, as NuGet and PowerShell's packages do.</summary>
    /// <returns>False if it is another user's file, who alone can give it that right.</returns>
    [UnsupportedOSPlatform("windows")]
    public static bool LetExecute(string path)
    {
        const UnixFileMode Readers = UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        const UnixFileMode Executers = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        try
        {
            UnixFileMode mode = File.GetUnixFileMode(path);
            if ((mode & Executers) == 0)
            {
                // Whoever may read it may execute it: each right lies two bits below the one to read.
                File.SetUnixFileMode(path, mode | (UnixFileMode)((int)(mode & Readers) >> 2));
            }

            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private IEnumerable<string> ListCandidates(string directory)
    {
        yield return Path.Combine(directory, FileName);
        yield return Path.Combine(directory, "node", FileName);
        yield return Path.Combine(directory, "node", RuntimeInformation.RuntimeIdentifier, FileName);

        string[] configurations = directory.Split(Path.DirectorySeparatorChar).Contains("Debug")
            ? ["Debug", "Release"]
            : ["Release", "Debug"];
        for (DirectoryInfo? at = new(directory); at is not null; at = at.Parent)
        {
            foreach (string configuration in configurations)
            {
                yield return Path.Combine([at.FullName, .. project.Split('/'), "bin", configuration, TargetFramework, FileName]);
            }
        }

        yield return Path.Combine(directory, name + PortableExtension);
        yield return Path.Combine(directory, "node", "any", name + PortableExtension);
    }
}

/// <summary>Tells a child where the .NET runtime is, for its executable looks only in the standard places by itself.</summary>
internal static class DotnetRoot
{
    private const string Variable = "DOTNET_ROOT";

    public static void SetFor(ProcessStartInfo start)
    {
        bool isSet = start.Environment.Keys.Any(name => name.StartsWith(Variable, StringComparison.OrdinalIgnoreCase));
        if (!isSet && Find() is { } root)
        {
            start.Environment[Variable] = root;
        }
    }

    /// <summary>The <c>dotnet</c> of the installation this process runs on; else the one on PATH.</summary>
    public static string FindProgram()
    {
        string name = OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet";
        return Find() is { } root && Path.Combine(root, name) is var program && File.Exists(program) ? program : SystemProgram.Locate(name);
    }

    /// <summary>The installation this process runs on; null if it brings its own runtime along.</summary>
    private static string? Find()
    {
        // root/shared/Microsoft.NETCore.App/version/
        string runtime = Path.TrimEndingDirectorySeparator(RuntimeEnvironment.GetRuntimeDirectory());
        string root = Path.GetFullPath(Path.Combine(runtime, "..", "..", ".."));
        return Directory.Exists(Path.Combine(root, "host", "fxr")) ? root : null;
    }
}
