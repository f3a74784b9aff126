using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Wiber.Client.Security.Accounts;

/// <summary>
/// Searches the processes of this account for a TCP socket with libproc, as lsof does. Only root may inspect other accounts' processes,
/// and the kernel's table of sockets is a private interface.
/// </summary>
internal static class MacSocketOwner
{
    private const string Library = "/usr/lib/libproc.dylib";
    private const int ByUser = 4;
    private const int ListFiles = 1;
    private const int SocketFile = 2;
    private const int SocketInformation = 3;
    private const int TcpKind = 2;
    private const int Version4Flag = 1;

    // struct socket_fdinfo of sys/proc_info.h.
    private const int InformationBytes = 792;
    private const int KindOffset = 256;
    private const int RemotePortOffset = 264;
    private const int LocalPortOffset = 268;
    private const int VersionOffset = 288;
    private const int RemoteAddressOffset = 296;
    private const int LocalAddressOffset = 312;

    /// <summary>Returns this account if it has the client's socket; otherwise null.</summary>
    public static LocalAccount? Find(IPEndPoint client, IPEndPoint server)
    {
        uint user = LocalAccount.OwnUserId;
        byte[] socket = new byte[InformationBytes];
        foreach (int process in ReadList((list, bytes) => proc_listpids(ByUser, user, list, bytes)))
        {
            // Each file is a descriptor and a type.
            ReadOnlySpan<int> files = ReadList((list, bytes) => proc_pidinfo(process, ListFiles, 0, list, bytes));
            for (int index = 0; index + 1 < files.Length; index += 2)
            {
                if (files[index + 1] == SocketFile
                    && proc_pidfdinfo(process, files[index], SocketInformation, socket, InformationBytes) == InformationBytes
                    && BitConverter.ToInt32(socket, KindOffset) == TcpKind
                    && Matches(socket, LocalAddressOffset, LocalPortOffset, client)
                    && Matches(socket, RemoteAddressOffset, RemotePortOffset, server))
                {
                    return LocalAccount.OfUserId(user);
                }
            }
        }

        return null;
    }

    /// <summary>Without a buffer, libproc returns a size that leaves space for new entries.</summary>
    private static ReadOnlySpan<int> ReadList(Func<int[]?, int, int> read)
    {
        int[] list = new int[Math.Max(read(null, 0), 0) / sizeof(int)];
        return list.AsSpan(0, Math.Clamp(read(list, list.Length * sizeof(int)) / sizeof(int), 0, list.Length));
    }

    private static bool Matches(byte[] socket, int addressOffset, int portOffset, IPEndPoint endPoint)
    {
        ReadOnlySpan<byte> address = socket.AsSpan(addressOffset, 16);
        return BinaryPrimitives.ReadUInt16BigEndian(socket.AsSpan(portOffset)) == endPoint.Port
            && ((socket[VersionOffset] & Version4Flag) != 0 ? address[^4..] : address).SequenceEqual(endPoint.Address.GetAddressBytes());
    }

    [DllImport(Library)]
    private static extern int proc_listpids(int type, uint user, [Out] int[]? list, int bytes);

    [DllImport(Library)]
    private static extern int proc_pidinfo(int process, int flavor, ulong argument, [Out] int[]? list, int bytes);

    [DllImport(Library)]
    private static extern int proc_pidfdinfo(int process, int file, int flavor, [Out] byte[] information, int bytes);
}
