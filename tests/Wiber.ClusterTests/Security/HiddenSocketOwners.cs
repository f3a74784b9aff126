using System.Runtime.InteropServices;

namespace Wiber.ClusterTests.Security;

/// <summary>Starts programs for which Linux has no sock_diag, as on WSL 1. They inherit a seccomp filter from the starting thread.</summary>
internal static class HiddenSocketOwners
{
    private const int SetSeccomp = 22;
    private const int FilterMode = 2;
    private const ushort Load = 0x20;
    private const ushort SkipUnlessEqual = 0x15;
    private const ushort Return = 0x06;

    /// <summary>Calls <paramref name="start"/> on a new thread, which ends afterward. It must start its process before it awaits.</summary>
    public static Task<T> StartAsync<T>(Func<Task<T>> start) => Task.Factory.StartNew(
        () =>
        {
            Install();
            return start();
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default).Unwrap();

    /// <summary>Makes socket(AF_NETLINK, *, NETLINK_SOCK_DIAG) fail with EPROTONOSUPPORT.</summary>
    private static void Install()
    {
        uint socketCall = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 198u : 41u;
        Instruction[] filter =
        [
            new(Load, 0, 0, 0), new(SkipUnlessEqual, 0, 5, socketCall),
            new(Load, 0, 0, 16), new(SkipUnlessEqual, 0, 3, 16),
            new(Load, 0, 0, 32), new(SkipUnlessEqual, 0, 1, 4),
            new(Return, 0, 0, 0x0005_0000 + 93),
            new(Return, 0, 0, 0x7FFF_0000),
        ];
        using var pinned = new PinnedGCHandle<Instruction[]>(filter);
        Assert.Equal(0, prctl(SetSeccomp, FilterMode, [filter.Length, Marshal.UnsafeAddrOfPinnedArrayElement(filter, 0)], 0, 0));
    }

    [DllImport("libc")]
    private static extern int prctl(int option, nint mode, nint[] program, nint unused1, nint unused2);

    /// <summary>struct sock_filter.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Instruction(ushort Code, byte SkipIfTrue, byte SkipIfFalse, uint Value);
}
