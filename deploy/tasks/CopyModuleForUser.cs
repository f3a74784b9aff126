using System;
using System.IO;
using System.Runtime.InteropServices;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>
/// Copies the module into the current user's module folder; PowerShell need not be installed yet. Import-Module loads the highest
/// version, so the same and higher versions are removed. Lower versions stay, because open sessions and their nodes may use them.
/// </summary>
public sealed class CopyModuleForUser : Task
{
    /// <summary>The folder that contains Wiber.psd1.</summary>
    [Required]
    public string Source { get; set; }

    /// <summary>The version in Wiber.psd1.</summary>
    [Required]
    public string ModuleVersion { get; set; }

    public override bool Execute()
    {
        string root = Path.Combine(FindUserModules(), "Wiber");
        string target = Path.Combine(root, ModuleVersion);
        Log.LogMessage(MessageImportance.High, "Installing the module in {0}", target);

        // PowerShell ignores a folder whose name is not a version. Only whole folders are renamed, so a failure leaves no partial module.
        string staging = Path.Combine(root, $"staging-{Guid.NewGuid():N}");
        try
        {
            CopyFolder(Source, Path.Combine(staging, "new"));
            foreach (string old in Directory.GetDirectories(root))
            {
                if (Version.TryParse(Path.GetFileName(old), out Version version) && version >= Version.Parse(ModuleVersion))
                {
                    Directory.Move(old, Path.Combine(staging, Path.GetFileName(old)));
                }
            }

            Directory.Move(Path.Combine(staging, "new"), target);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            Log.LogError(
                "Cannot install the module in {0}: {1} Close the sessions that imported it, and install again.", target, error.Message);
        }

        try
        {
            Directory.Delete(staging, recursive: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            Log.LogMessage(MessageImportance.High, "Cannot remove {0}: {1}", staging, error.Message);
        }

        return !Log.HasLoggedErrors;
    }

    private static string FindUserModules()
    {
        if (RuntimeInformation.IsOSPlatform(OSPlatform.Windows))
        {
            return Path.Combine(GetFolder(Environment.SpecialFolder.MyDocuments), "PowerShell", "Modules");
        }

        // PowerShell uses the XDG folders on macOS too.
        string data = Environment.GetEnvironmentVariable("XDG_DATA_HOME");
        return Path.Combine(
            string.IsNullOrEmpty(data) ? Path.Combine(GetFolder(Environment.SpecialFolder.UserProfile), ".local", "share") : data,
            "powershell",
            "Modules");
    }

    // Without DoNotVerify, the result is empty for a folder that does not exist yet.
    private static string GetFolder(Environment.SpecialFolder folder) =>
        Environment.GetFolderPath(folder, Environment.SpecialFolderOption.DoNotVerify);

    private static void CopyFolder(string source, string target)
    {
        Directory.CreateDirectory(target);
        foreach (string file in Directory.GetFiles(source))
        {
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        }

        foreach (string folder in Directory.GetDirectories(source))
        {
            CopyFolder(folder, Path.Combine(target, Path.GetFileName(folder)));
        }
    }
}
