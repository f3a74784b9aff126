using System.Runtime.InteropServices;

namespace Wiber.Node.Host;

/// <summary>
/// By default, glibc spreads threads over eight malloc arenas per core, and each arena keeps its peak size. SQLite and OpenSSL
/// allocate on changing threads, so a node's memory would grow for hours.
/// </summary>
internal static partial class MallocArenas
{
    /// <summary>M_ARENA_MAX, see mallopt(3).</summary>
    private const int ArenaMaxParameter = -8;

    private const int ArenasMax = 2;

    private static readonly bool IsGlibc =
        OperatingSystem.IsLinux() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "gnu_get_libc_version", out _);

    /// <summary>Must be called before the node starts its threads. The variable MALLOC_ARENA_MAX takes precedence.</summary>
    public static void Limit()
    {
        if (IsGlibc && Environment.GetEnvironmentVariable("MALLOC_ARENA_MAX") is null)
        {
            _ = SetOption(ArenaMaxParameter, ArenasMax);
        }
    }

    /// <summary>Returns free pages to the system. By itself, glibc returns only those at the end of an arena.</summary>
    public static void Trim()
    {
        if (IsGlibc)
        {
            _ = Trim(padding: 0);
        }
    }

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int Trim(nuint padding);

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int SetOption(int parameter, int value);
}
