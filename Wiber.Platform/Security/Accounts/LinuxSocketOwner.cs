using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Wiber.Platform.Security.Accounts;

/// <summary>Finds the owner of a TCP socket with sock_diag(7). It is one hash lookup, however many sockets the machine has.</summary>
internal static class LinuxSocketOwner
{
    private const int Netlink = 16;
    private const int DatagramCloseOnExec = 0x8_0002;
    private const int SocketDiagnostics = 4;
    private const int DoNotWait = 0x40;
    private const byte ByFamily = 20;
    private const byte Inet = 2;
    private const byte Inet6 = 10;
    private const byte Listening = 10;

    // struct nlmsghdr, followed by inet_diag_req_v2 or inet_diag_msg.
    private const int RequestBytes = 72;
    private const int ResponseBytes = 88;
    private const int TypeOffset = 4;
    private const int StateOffset = 17;
    private const int UserOffset = 80;
    private const int InodeOffset = 84;

    /// <summary>Returns the owner of the client's socket, or null if it is unknown.</summary>
    public static LocalAccount? Find(IPEndPoint client, IPEndPoint server)
    {
        int netlink = socket(Netlink, DatagramCloseOnExec, SocketDiagnostics);
        if (netlink < 0)
        {
            return null;
        }

        // The kernel responds before send returns, and discards the attributes that do not fit.
        byte[] response = new byte[ResponseBytes];
        bool isFound = send(netlink, CreateRequest(client, server), RequestBytes, 0) == RequestBytes
            && recv(netlink, response, ResponseBytes, DoNotWait) == ResponseBytes
            && response[TypeOffset] == ByFamily;
        _ = close(netlink);

        // Without the connection, the kernel returns a listener on the client's port. A closed socket has no inode, and reports root.
        return isFound && response[StateOffset] != Listening && BitConverter.ToUInt32(response, InodeOffset) != 0
            ? LocalAccount.OfUserId(BitConverter.ToUInt32(response, UserOffset))
            : null;
    }

    private static byte[] CreateRequest(IPEndPoint client, IPEndPoint server)
    {
        bool isVersion6 = client.AddressFamily == AddressFamily.InterNetworkV6;
        byte[] request = new byte[RequestBytes];
        request[0] = RequestBytes;
        request[TypeOffset] = ByFamily;
        request[6] = 1; // NLM_F_REQUEST, without NLM_F_DUMP
        request[16] = isVersion6 ? Inet6 : Inet;
        request[17] = (byte)ProtocolType.Tcp;
        BinaryPrimitives.WriteUInt16BigEndian(request.AsSpan(24), (ushort)client.Port);
        BinaryPrimitives.WriteUInt16BigEndian(request.AsSpan(26), (ushort)server.Port);
        client.Address.GetAddressBytes().CopyTo(request, 28);
        server.Address.GetAddressBytes().CopyTo(request, 44);
        BinaryPrimitives.WriteUInt32LittleEndian(request.AsSpan(60), isVersion6 ? (uint)client.Address.ScopeId : 0);
        request.AsSpan(64).Fill(byte.MaxValue); // INET_DIAG_NOCOOKIE
        return request;
    }

    [DllImport("libc")]
    private static extern int socket(int domain, int type, int protocol);

    [DllImport("libc")]
    private static extern nint send(int socket, byte[] buffer, nint length, int flags);

    [DllImport("libc")]
    private static extern nint recv(int socket, [Out] byte[] buffer, nint length, int flags);

    [DllImport("libc")]
    private static extern int close(int socket);
}
