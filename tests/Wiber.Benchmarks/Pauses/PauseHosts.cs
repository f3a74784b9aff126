using System.Net;
using Wiber.Benchmarks.Systems;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Disks;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Pauses;

/// <summary>Three hosts, each with its own network namespace and, for disk faults, its own ext4 file system.</summary>
internal sealed class PauseHosts : IDisposable
{
    public const int Count = 3;
    public const string DataFolder = "data";

    private const int DiskMegabytes = 1024;

    /// <summary>Two threads would choose the same subnet.</summary>
    private static readonly Lock NetworkLock = new();

    private readonly List<SmallDisk> _disks = [];

    public PauseHosts(bool hasOwnDisks = true)
    {
        lock (NetworkLock)
        {
            Network = NodeNetwork.Create(Count);
        }

        Folder = Directory.CreateTempSubdirectory("wiber-benchmark-pauses-").FullName;
        try
        {
            Directory.CreateDirectory(Path.Combine(Folder, DataFolder));
            foreach (NodeConfig host in hasOwnDisks ? Addresses : [])
            {
                _disks.Add(SmallDisk.Mount(FolderOf(host), DiskMegabytes, SmallDisk.Usual));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Folder { get; }

    public NodeNetwork Network { get; }

    public IReadOnlyList<NodeConfig> Addresses => Network.Surroundings.Addresses!;

    public static string? FindObstacle() => NodeNetwork.FindShapingObstacle() ?? SmallDisk.FindObstacle(SmallDisk.Usual);

    public ServerSite[] Place(string program) =>
    [
        .. Addresses.Select(host => new ServerSite(
            Network.ProgramOn(host.Id, program),
            FolderOf(host),
            IPEndPoint.Parse($"{host.Host}:{host.Port}"),
            IPEndPoint.Parse($"{host.Host}:{host.PeerPort}"))),
    ];

    /// <summary>Gives each server its own session, as Wiber's nodes have, because Linux shares the CPUs between sessions.</summary>
    public ServerSite[] PlaceInSessions(string program)
    {
        string script = Path.Combine(Folder, Path.GetFileName(program));
        File.WriteAllText(script, $"#!/bin/sh\nexec setsid '{program}' \"$@\"\n");
        SystemCommand.Run("chmod", "700", script);
        return Place(script);
    }

    public FaultTarget Select(int index, int pid) => new(pid, Network, Addresses[index].Id, _disks[index], Folder);

    public void Dispose()
    {
        _disks.ForEach(disk => disk.Dispose());
        Network.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private string FolderOf(NodeConfig host) => Path.Combine(Folder, DataFolder, host.Id);
}
