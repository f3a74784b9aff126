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

    /// <summary>Must be called before the node starts its threads. The variable MALLOC_ARENA_MAX takes precedence.</summary>
    public static void Limit()
    {
        // musl has neither arenas nor mallopt.
        if (OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("MALLOC_ARENA_MAX") is null
            && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "mallopt", out _))
        {
            _ = SetOption(ArenaMaxParameter, ArenasMax);
        }
    }

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int SetOption(int parameter, int value);
}
