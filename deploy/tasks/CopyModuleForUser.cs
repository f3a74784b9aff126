using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Runtime.InteropServices;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>
/// Copies the module into the current user's module folder; PowerShell need not be installed yet. Import-Module loads the highest
/// version, so the same and higher versions are removed. Open sessions may use lower versions, which only Windows can detect.
/// </summary>
public sealed class CopyModuleForUser : Task
{
    private const int RetryMs = 250;
    private const int RetriesMax = 120;

    private static readonly bool IsWindows = RuntimeInformation.IsOSPlatform(OSPlatform.Windows);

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
        var displaced = new List<string>();
        try
        {
            CopyFolder(Source, Path.Combine(staging, "new"));
            foreach (string name in ListVersions(root, version => version >= Version.Parse(ModuleVersion)))
            {
                Move(Path.Combine(root, name), Path.Combine(staging, name));
                displaced.Add(name);
            }

            Move(Path.Combine(staging, "new"), target);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            Log.LogError(
                "Cannot install the module in {0}: {1} Close the sessions that imported it, or wait for a virus scanner or sync "
                + "client to release its files, and install again.",
                target,
                error.Message);
            if (!TryRestore(displaced, staging, root))
            {
                return false;
            }
        }

        if (IsWindows && !Log.HasLoggedErrors)
        {
            foreach (string name in ListVersions(root, version => version < Version.Parse(ModuleVersion)))
            {
                DisplaceIfUnused(Path.Combine(root, name), Path.Combine(staging, name));
            }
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

    private static string[] ListVersions(string root, Func<Version, bool> matches) => Directory.GetDirectories(root)
        .Select(Path.GetFileName).Where(name => Version.TryParse(name, out Version version) && matches(version)).ToArray();

    // Windows denies the rename while a virus scanner or the indexer reads any of the files.
    private static void Move(string from, string to)
    {
        for (int retries = 0; ; retries++)
        {
            try
            {
                Directory.Move(from, to);
                return;
            }
            catch (IOException) when (IsWindows && retries < RetriesMax)
            {
                System.Threading.Thread.Sleep(RetryMs);
            }
        }
    }

    // OneDrive may sync every version. One from a repository stays, because a script may require it.
    private static void DisplaceIfUnused(string module, string to)
    {
        try
        {
            if (!File.Exists(Path.Combine(module, "PSGetModuleInfo.xml")))
            {
                // A loaded assembly cannot be opened for writing.
                File.Open(Path.Combine(module, "Wiber.PowerShell.dll"), FileMode.Open, FileAccess.Write).Dispose();
                Directory.Move(module, to);
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The next install tries again.
        }
    }

    private bool TryRestore(List<string> names, string staging, string root)
    {
        try
        {
            names.ForEach(name => Move(Path.Combine(staging, name), Path.Combine(root, name)));
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            Log.LogError("Cannot move the previous module back from {0}: {1}", staging, error.Message);
            return false;
        }
    }

    private static string FindUserModules()
    {
        if (IsWindows)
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
