using System.Runtime.Versioning;
using Microsoft.Win32;

namespace Wiber.Admin.Services;

/// <summary>Reads Windows services from the registry, because sc.exe prints paths in the console's code page.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsServiceRegistry
{
    private const string Services = @"SYSTEM\CurrentControlSet\Services";

    public static InstalledService? Read(string name)
    {
        using RegistryKey? key = Registry.LocalMachine.OpenSubKey($@"{Services}\{name}");
        return key?.GetValue("ImagePath") is string command
            ? new InstalledService(key.GetValue("ObjectName") as string, CommandWords.SplitWindows(command))
            : null;
    }

    public static IEnumerable<InstalledService> ReadAll(string prefix)
    {
        using RegistryKey? key = Registry.LocalMachine.OpenSubKey(Services);
        return (key?.GetSubKeyNames() ?? [])
            .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
            .Select(Read)
            .OfType<InstalledService>();
    }
}
