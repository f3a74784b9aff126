using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Platform.Security.Accounts;

/// <summary>Finds the process of a TCP socket with GetExtendedTcpTable, and the account in that process's access token.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsSocketOwner
{
    /// <summary>TCP_TABLE_OWNER_PID_ALL. On Wine, the table of connections omits a client that has stopped sending.</summary>
    private const int AllWithProcess = 5;
    private const int AccessDenied = 5;
    private const int InsufficientBuffer = 122;
    private const int QueryLimitedInformation = 0x1000;

    /// <summary>MIB_TCPROW_OWNER_PID.</summary>
    private static readonly RowLayout Version4 = new(AddressFamily.InterNetwork, Bytes: 24, AddressBytes: 4, Local: 4, Remote: 12, Port: 4);

    /// <summary>MIB_TCP6ROW_OWNER_PID.</summary>
    private static readonly RowLayout Version6 = new(AddressFamily.InterNetworkV6, Bytes: 56, AddressBytes: 16, Local: 0, Remote: 24, Port: 20);

    /// <summary>Returns the owner of the client's socket, or null if the socket or its process is gone.</summary>
    public static LocalAccount? Find(IPEndPoint client, IPEndPoint server)
    {
        // The IPv4 connection of a dual-mode socket can be in either table.
        if ((FindProcess(Version4, client, server) ?? FindProcess(Version6, client, server)) is not { } id)
        {
            return null;
        }

        using SafeProcessHandle process = OpenProcess(QueryLimitedInformation, inherit: false, id);
        if (process.IsInvalid || !OpenProcessToken(process, TokenAccessLevels.Query, out SafeAccessTokenHandle token))
        {
            return Marshal.GetLastPInvokeError() == AccessDenied ? LocalAccount.OfHiddenProcess(id) : null;
        }

        using (token)
        {
            using var account = new WindowsIdentity(token.DangerousGetHandle());
            using WindowsIdentity own = WindowsIdentity.GetCurrent();

            // The groups are the enabled ones, so an administrator must be elevated. SYSTEM is a member too.
            bool isAdministrator = account.Groups!.Contains(new SecurityIdentifier(WellKnownSidType.BuiltinAdministratorsSid, null));
            string name = $"account {account.User} (Administrator protection gives an elevated terminal another account)";
            return new LocalAccount(name, isAdministrator || account.User == own.User);
        }
    }

    private static int? FindProcess(RowLayout layout, IPEndPoint client, IPEndPoint server)
    {
        byte[] table;
        int bytes = 8 * 1024;
        int error;
        do
        {
            // The table can grow between two calls.
            bytes *= 2;
            table = new byte[bytes];
            error = GetExtendedTcpTable(table, ref bytes, sort: false, layout.Family, AllWithProcess, 0);
        }
        while (error == InsufficientBuffer);

        int rows = error == 0 ? BitConverter.ToInt32(table) : 0;
        for (int index = 0; index < rows; index++)
        {
            // A closed socket has no process.
            ReadOnlySpan<byte> row = table.AsSpan(sizeof(int) + (index * layout.Bytes), layout.Bytes);
            int process = BitConverter.ToInt32(row[^sizeof(int)..]);
            if (process != 0 && layout.Matches(row[layout.Local..], client) && layout.Matches(row[layout.Remote..], server))
            {
                return process;
            }
        }

        return null;
    }

    [DllImport("iphlpapi")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int GetExtendedTcpTable([Out] byte[] table, ref int bytes, bool sort, AddressFamily family, int kind, int reserved);

    [DllImport("kernel32", SetLastError = true)]
    private static extern SafeProcessHandle OpenProcess(int access, bool inherit, int id);

    [DllImport("advapi32", SetLastError = true)]
    private static extern bool OpenProcessToken(SafeProcessHandle process, TokenAccessLevels access, out SafeAccessTokenHandle token);

    /// <summary>The offsets of the two addresses in a row, and that of a port from its address. The process ID is last.</summary>
    private sealed record RowLayout(AddressFamily Family, int Bytes, int AddressBytes, int Local, int Remote, int Port)
    {
        public bool Matches(ReadOnlySpan<byte> field, IPEndPoint endPoint) =>
            BinaryPrimitives.ReadUInt16BigEndian(field[Port..]) == endPoint.Port
            && new IPAddress(field[..AddressBytes]).MapToIPv6().GetAddressBytes().AsSpan()
                .SequenceEqual(endPoint.Address.MapToIPv6().GetAddressBytes());
    }
}
