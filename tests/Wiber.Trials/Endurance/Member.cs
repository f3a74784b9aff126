using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Testing.Disks;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Endurance;

/// <summary>A node on a host, with its data on a small disk.</summary>
internal sealed class Member : IAsyncDisposable
{
    private const int DiskMegabytes = 128;

    private readonly Hosts _hosts;
    private readonly Lock _diskLock = new();
    private SmallDisk? _disk;
    private bool _isFilled;

    public Member(Hosts hosts, string id, string host)
    {
        (_hosts, Id, Host) = (hosts, id, host);
        _disk = SmallDisk.Mount(PathOf("data"), DiskMegabytes);
    }

    public string Id { get; }

    public string Host { get; }

    /// <summary>The folder with the node's cluster.toml, relative to the trial's folder.</summary>
    public string Home => $"nodes/{Id}";

    public string DataDirectory => Path.Combine(PathOf("data"), Id);

    public Uri Url => new($"https://{NodeNetwork.NameOf(Host)}:9101");

    public int? Pid => NodePidFile.TryReadCurrent(DataDirectory)?.Pid;

    /// <summary>The used bytes of the disk, or null while another program fills it.</summary>
    public long? UsedBytes
    {
        get
        {
            lock (_diskLock)
            {
                return _isFilled ? null : (DiskMegabytes << 20) - _disk?.FreeBytes;
            }
        }
    }

    public long FreeBytes => _disk!.FreeBytes;

    public NodeProcess Process => _hosts.ProcessOf(Host, ClusterConfig.Load(PathOf(ClusterConfig.DefaultFileName)), Id);

    public string PathOf(string name) => _hosts.PathOf($"{Home}/{name}");

    /// <summary>Installs the node's bundle as the production guide does, which starts the node.</summary>
    /// <param name="program">The node program, or null for this build.</param>
    public Task InstallAsync(string? program = null) =>
        _hosts.RunCliAsync(Host, Home, program, ["install", _hosts.PathOf($"{EnduranceCluster.Admin}/bundles/{Id}.wiberbundle")]);

    public void FillDisk()
    {
        lock (_diskLock)
        {
            _isFilled = true;
        }

        _disk!.Fill();
    }

    public void FreeDisk()
    {
        lock (_diskLock)
        {
            _disk!.Free();
            _isFilled = false;
        }
    }

    /// <summary>Kills the node and deletes its data. Its log is kept in the trial's folder.</summary>
    public async Task WipeAsync()
    {
        if (!Directory.Exists(DataDirectory))
        {
            return;
        }

        await Process.KillAsync();
        string[] logs = [NodeFiles.ConsoleLog(DataDirectory), NodeFiles.CrashLog(DataDirectory)];
        foreach (string log in logs.Where(File.Exists))
        {
            await File.AppendAllBytesAsync(_hosts.PathOf($"logs/{Id}.log"), await File.ReadAllBytesAsync(log));
        }

        Directory.Delete(DataDirectory, recursive: true);
    }

    public async ValueTask DisposeAsync()
    {
        await WipeAsync();
        lock (_diskLock)
        {
            _disk?.Dispose();
            _disk = null;
        }
    }
}
