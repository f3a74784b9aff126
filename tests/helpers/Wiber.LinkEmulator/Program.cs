using System.Globalization;
using Wiber.LinkEmulator;

// Usage: Wiber.LinkEmulator TAP. Frames sent to the tap device come back from it when they have crossed the emulated links.
// Each line of standard input sets a link, "HOST BITS_PER_SECOND ROUND_TRIP_SECONDS LOSS_PROBABILITY", and is echoed once it applies.
// This is a separate process that reuses its buffers, so that no garbage collection pauses the network.
using var tap = new TapDevice(args[0]);
var links = new Links(tap);
Libc.RequestRealTimePriority();
while (true)
{
    if (tap.WaitForFrameOrInput(links.Forward()))
    {
        if (Console.ReadLine() is not { } line)
        {
            return;
        }

        double[] values = Array.ConvertAll(line.Split(' '), value => double.Parse(value, CultureInfo.InvariantCulture));
        links.Set((int)values[0], values[1], values[2], values[3]);
        Console.WriteLine(line);
    }
}
