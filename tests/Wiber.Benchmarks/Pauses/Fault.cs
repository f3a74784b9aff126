using Wiber.Benchmarks.Systems;
using Wiber.Testing;
using Wiber.Testing.Disks;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Pauses;

/// <summary>A fault that is injected from outside a server, and so is the same for every system.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Inject">Returns once the fault is in effect.</param>
internal sealed record Fault(string Name, Action<FaultTarget> Inject)
{
    /// <summary>The control, which shows the pauses that the machine itself causes.</summary>
    public static readonly Fault None = new("none", _ => { });

    public static readonly Fault[] All =
    [
        None,
        new("crash", target => target.Signal("KILL")),
        new("freeze", target => target.Signal("STOP")),
        new("silence", target => target.DropPackets()),
        new("slow-link", target => target.Shape(new LinkShape(Megabits: 1, RoundTripMs: 200))),
        new("hanging-disk", target => target.FreezeDisk()),
        new("slow-disk", target => target.DelaySyncs(delayMs: 300)),

        // Small messages would fit into the log file that a server has preallocated.
        new("full-disk", target => target.FillDisk()) { PayloadBytes = 256 * 1024 },
    ];

    public static string[] Names => [.. All.Select(fault => fault.Name)];

    public int PayloadBytes { get; init; } = 256;
}

/// <summary>The server that gets a fault. Disposing undoes what would keep it from being killed.</summary>
internal sealed class FaultTarget(int pid, NodeNetwork network, string host, SmallDisk disk, string logFolder) : IDisposable
{
    public const string Tracer = "strace";

    private const string Syncs = "fsync,fdatasync";

    private ServerProcess? _tracer;
    private bool _isDiskFrozen;

    public void Signal(string name) => SystemCommand.Run("sh", "-c", $"kill -{name} {pid}");

    public void DropPackets()
    {
        network.CutOneWay(NodeNetwork.TestProcess, host);
        network.CutOneWay(host, NodeNetwork.TestProcess);
        network.CutOff(host);
    }

    public void Shape(LinkShape shape) => network.Shape(host, shape);

    public void FreezeDisk()
    {
        disk.Freeze();
        _isDiskFrozen = true;
    }

    public void DelaySyncs(int delayMs)
    {
        string log = Path.Combine(logFolder, "strace.log");
        _tracer = ServerProcess.Start(
            Tracer, ["-f", "-e", $"trace={Syncs}", "-e", $"inject={Syncs}:delay_enter={delayMs}ms", "-p", $"{pid}"], log);
        while (!File.ReadLines($"/proc/{pid}/status").Contains($"TracerPid:\t{_tracer.Pid}"))
        {
            if (!_tracer.IsRunning)
            {
                throw new InvalidOperationException($"{Tracer} did not attach: {File.ReadAllText(log)}");
            }

            Thread.Sleep(10);
        }
    }

    public void FillDisk() => disk.FillByAllocating();

    public void Dispose()
    {
        _tracer?.Dispose();
        if (_isDiskFrozen)
        {
            disk.Thaw();
        }
    }
}
