using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>Accesses a file that SQLite has open. The framework's flock would conflict with SQLite's lock on macOS.</summary>
internal static class LiveFile
{
    public static FileStream Open(string path, FileAccess access) => OperatingSystem.IsWindows()
        ? File.Open(path, FileMode.Open, access, FileShare.ReadWrite | FileShare.Delete)
        : new FileStream(new SafeFileHandle(OpenDescriptor(path, (int)access - 1), ownsHandle: true), access);

    public static byte[] Read(string path)
    {
        using FileStream file = Open(path, FileAccess.Read);
        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        return content;
    }

    public static void Write(string path, byte[] content)
    {
        using FileStream file = Open(path, FileAccess.Write);
        file.SetLength(0);
        file.Write(content);
    }

    public static void Copy(string from, string to) => File.WriteAllBytes(to, Read(from));

    /// <summary>O_RDONLY, O_WRONLY and O_RDWR are 0, 1 and 2.</summary>
    [DllImport("libc", EntryPoint = "open")]
    private static extern int OpenDescriptor([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);
}
