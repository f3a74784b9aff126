using System.Net.Sockets;
using System.Text;

namespace Wiber.Platform.Processes;

/// <summary>Reports the state of a service to systemd, if that started it (sd_notify(3)).</summary>
internal static class SystemdNotice
{
    /// <summary>The service is up.</summary>
    public const string Ready = "READY=1";

    /// <summary>The service is about to end.</summary>
    public const string Stopping = "STOPPING=1";

    private const string SocketVariable = "NOTIFY_SOCKET";

    /// <exception cref="SocketException">Nobody hears it.</exception>
    public static void Send(string state)
    {
        if (Environment.GetEnvironmentVariable(SocketVariable) is not { Length: > 0 } path)
        {
            return;
        }

        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);

        // One that begins with @ is no file; its first character is zero.
        socket.SendTo(Encoding.ASCII.GetBytes(state), new UnixDomainSocketEndPoint(path[0] == '@' ? $"\0{path[1..]}" : path));
    }
}
