using System.Diagnostics;

namespace Wiber.Testing.Networks;

/// <summary>Runs Wiber.LinkEmulator on a port of a bridge. It exits with this process, because its standard input ends.</summary>
internal sealed class LinkEmulatorProcess : IDisposable
{
    private readonly Process _process;
    private readonly string _tap;
    private readonly HashSet<string> _cables = [];
    private readonly HashSet<(string Cable, int Receiver)> _paths = [];

    public LinkEmulatorProcess(string bridge)
    {
        _tap = $"{bridge}tap";
        _process = Process.Start(new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, "Wiber.LinkEmulator.dll"), _tap])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

        // The first response shows that the device exists. Frames only enter the bridge here; it must send none to this port.
        Set(0, LinkShape.Unlimited);
        SystemCommand.Run("ip", "link", "set", _tap, "master", bridge, "txqueuelen", "10000");
        SystemCommand.Run(
            "ip", "link", "set", _tap, "type", "bridge_slave", "learning", "off", "flood", "off", "mcast_flood", "off", "bcast_flood", "off");
        SystemCommand.Run("ip", "link", "set", _tap, "up");
    }

    /// <summary>The address by which the emulator recognizes a host. The client's host has the number 0.</summary>
    public static string HardwareAddressOf(int host) => $"02:57:00:00:00:{host:x2}";

    public void Set(int host, LinkShape shape)
    {
        _process.StandardInput.WriteLine(
            FormattableString.Invariant($"{host} {shape.BitsPerSecond} {shape.RoundTripMs / 1000} {shape.LossPercent / 100}"));
        if (_process.StandardOutput.ReadLine() is null)
        {
            throw new InvalidOperationException($"The link emulator exited: {_process.StandardError.ReadToEnd()}");
        }
    }

    /// <summary>Redirects the IP packets that arrive on a cable for one receiver through the emulator.</summary>
    public void Intercept(string cable, int receiver)
    {
        if (_cables.Add(cable))
        {
            SystemCommand.Run("tc", "qdisc", "add", "dev", cable, "ingress");
        }

        if (_paths.Add((cable, receiver)))
        {
            SystemCommand.Run(
                "tc", "filter", "add", "dev", cable, "ingress", "protocol", "ip", "u32", "match", "ether", "dst", HardwareAddressOf(receiver),
                "action", "mirred", "egress", "redirect", "dev", _tap);
        }
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
