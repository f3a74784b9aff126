using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;

namespace Wiber.Admin.Processes;

/// <summary>
/// A synced copy of a program that will replace the installed one. Each file is renamed over its predecessor, so a power failure
/// leaves no file missing or truncated.
/// </summary>
internal sealed class StagedProgram
{
    private readonly string _folder;

    private StagedProgram(string folder) => _folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));

    private string Staging => $"{_folder}.new";

    /// <summary>Copies a program and its dependencies next to their destination directory, which stays unchanged.</summary>
    public static StagedProgram Create(string program, string folder)
    {
        var staged = new StagedProgram(folder);
        SharedFile.DeleteFolderIfExists(staged.Staging);
        try
        {
            DaemonFiles.Copy(program, staged.Staging);
            foreach (string path in ListFiles(staged.Staging))
            {
                new FileInfo(path).IsReadOnly = false;

                // Linux cannot execute a file while a forked child still holds a descriptor that writes to it.
                using SafeFileHandle file = File.OpenHandle(
                    path, FileMode.Open, OperatingSystem.IsWindows() ? FileAccess.Write : FileAccess.Read);
                DurableFile.Sync(file);
            }

            return staged;
        }
        catch (IOException)
        {
            SharedFile.DeleteFolderIfExists(staged.Staging);
            throw;
        }
    }

    /// <summary>Replaces the installed files. On Windows, the installed program must not be running.</summary>
    public void Commit()
    {
        Dictionary<string, string> sources =
            ListFiles(Staging).ToDictionary(path => Path.Combine(_folder, Path.GetRelativePath(Staging, path)));
        string[] folders = [.. sources.Keys.Select(path => Path.GetDirectoryName(path)!).Distinct()];
        Array.ForEach(folders, DaemonFiles.CreateFolder);
        foreach ((string target, string source) in sources)
        {
            SharedFile.Move(source, target, overwrite: true);
        }

        Array.ForEach(folders, DurableFile.SyncFolderIfSupported);
        Array.ForEach([.. ListFiles(_folder).Except(sources.Keys, StringComparer.OrdinalIgnoreCase)], SharedFile.Delete);
        SharedFile.DeleteFolderIfExists(Staging);
    }

    private static string[] ListFiles(string folder) => Directory.GetFiles(folder, "*", SearchOption.AllDirectories);
}
