using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Wiber.Platform.Security.Accounts;

/// <summary>Finds the owner of a TCP socket in the kernel's list of connections, which needs no privileges.</summary>
internal static class MacSocketOwner
{
    private const int Version4Flag = 1;
    private const int ClosedFlag = 1;
    private const int SpareBytes = 64 * 1024;

    // The start of struct xtcpcb64 (netinet/tcp_var.h): its length, then an xinpcb64 that contains an xsocket64.
    private const int RemotePortOffset = 20;
    private const int LocalPortOffset = 22;
    private const int VersionOffset = 96;
    private const int RemoteAddressOffset = 100;
    private const int LocalAddressOffset = 116;
    private const int SocketOffset = 148;
    private const int SocketBytes = 108;
    private const int StateOffset = 166;
    private const int UserOffset = 252;

    /// <summary>Unlike those of pcblist_n, the structures of this list are in the public SDK.</summary>
    private static ReadOnlySpan<byte> ListName => "net.inet.tcp.pcblist64\0"u8;

    /// <summary>Returns the owner of the client's socket, or null if it is unknown.</summary>
    public static LocalAccount? Find(IPEndPoint client, IPEndPoint server)
    {
        nint bytes = 0;
        if (sysctlbyname(in ListName[0], null, ref bytes, 0, 0) != 0)
        {
            return null;
        }

        // The list can grow between the two calls.
        byte[] list = ArrayPool<byte>.Shared.Rent((int)bytes + SpareBytes);
        bytes = list.Length;
        uint? user = sysctlbyname(in ListName[0], list, ref bytes, 0, 0) == 0 ? FindUser(list.AsSpan(0, (int)bytes), client, server) : null;
        ArrayPool<byte>.Shared.Return(list);
        return user is { } id ? LocalAccount.OfUserId(id) : null;
    }

    /// <summary>Searches a list in which each record starts with its length. The first and the last record are short headers.</summary>
    internal static uint? FindUser(ReadOnlySpan<byte> list, IPEndPoint client, IPEndPoint server)
    {
        while (list.Length >= sizeof(int) && BitConverter.ToInt32(list) is > 0 and var length && length <= list.Length)
        {
            ReadOnlySpan<byte> entry = list[..length];
            list = list[length..];

            // A record without a socket has zeros in its place, which would read as root.
            if (length >= SocketOffset + SocketBytes
                && BitConverter.ToInt32(entry[SocketOffset..]) == SocketBytes
                && (entry[StateOffset] & ClosedFlag) == 0
                && Matches(entry, LocalAddressOffset, LocalPortOffset, client)
                && Matches(entry, RemoteAddressOffset, RemotePortOffset, server))
            {
                return BitConverter.ToUInt32(entry[UserOffset..]);
            }
        }

        return null;
    }

    private static bool Matches(ReadOnlySpan<byte> entry, int addressOffset, int portOffset, IPEndPoint endPoint)
    {
        ReadOnlySpan<byte> address = entry.Slice(addressOffset, 16);
        return BinaryPrimitives.ReadUInt16BigEndian(entry[portOffset..]) == endPoint.Port
            && ((entry[VersionOffset] & Version4Flag) != 0 ? address[^4..] : address).SequenceEqual(endPoint.Address.GetAddressBytes());
    }

    [DllImport("libc")]
    private static extern int sysctlbyname(in byte name, [Out] byte[]? value, ref nint bytes, nint newValue, nint newBytes);
}
