using System.Net;
using Wiber.Admin.Processes;

namespace Wiber.Benchmarks.Systems;

/// <summary>The program, the data folder and the addresses of one server.</summary>
internal sealed record ServerSite(string Program, string Folder, IPEndPoint Client, IPEndPoint Peer)
{
    public string LogFile => $"{Folder}.log";

    public static ServerSite[] OnLoopback(string program, string folder, int count) =>
    [
        .. FreePorts.Pick(count * 2).Chunk(2).Select((ports, i) => new ServerSite(
            program, Path.Combine(folder, $"n{i}"), new(IPAddress.Loopback, ports[0]), new(IPAddress.Loopback, ports[1]))),
    ];
}
