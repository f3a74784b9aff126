using System.Diagnostics;

namespace Wiber.LinkEmulator;

/// <summary>Moves each frame through the sender's queue, the delay and the receiver's queue. Times are in seconds.</summary>
internal sealed class Links(TapDevice tap)
{
    private const int ClientHost = 0;
    private const int ReadsPerRound = 256;
    private const int FramesInFlightMax = 20_000;
    private const double IdleSeconds = 60;

    // Frames that are due within this time share one wakeup.
    private const double WaitSecondsMin = 0.00025;

    // Below this rate, a frame of 64 KiB would occupy the link for more than 5 ms.
    private const double OffloadBitsPerSecondMin = 100e6;

    private readonly Link[] _links = [.. Enumerable.Range(0, byte.MaxValue + 1).Select(_ => new Link())];
    private readonly Link _unlimited = new();
    private readonly PriorityQueue<Frame, (double Due, long Order)> _inFlight = new();
    private readonly Stack<Frame> _pool = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private long _order;

    private double Now => _clock.Elapsed.TotalSeconds;

    public void Set(int host, double bitsPerSecond, double roundTrip, double loss)
    {
        Link link = _links[host];
        link.Outgoing.BitsPerSecond = link.Incoming.BitsPerSecond = bitsPerSecond;
        (link.RoundTrip, link.Loss) = (roundTrip, loss);

        // Offload saves most of the CPU time on fast links, but loss must hit single packets.
        tap.SetSegmentationOffload(_links.All(each => each is { Loss: 0, Outgoing.BitsPerSecond: 0 or >= OffloadBitsPerSecondMin }));
    }

    /// <summary>Accepts new frames, delivers those that are due, and returns the time until the next one is.</summary>
    public double Forward()
    {
        int reads = 0;
        while (reads < ReadsPerRound && TryAccept())
        {
            reads++;
        }

        while (_inFlight.TryPeek(out Frame? frame, out (double Due, long Order) key))
        {
            if (key.Due > Now)
            {
                return Math.Max(key.Due - Now, WaitSecondsMin);
            }

            _inFlight.Dequeue();
            if (frame.Next is { } queue)
            {
                frame.Next = null;
                ScheduleOrDrop(frame, queue.Transmit(frame, key.Due));
            }
            else
            {
                tap.Write(frame);
                _pool.Push(frame);
            }
        }

        return IdleSeconds;
    }

    private bool TryAccept()
    {
        Frame frame = _pool.TryPop(out Frame? pooled) ? pooled : new Frame();
        if (!tap.TryRead(frame))
        {
            _pool.Push(frame);
            return false;
        }

        // A node's link limits only the traffic between nodes.
        Link from = frame.Receiver == ClientHost ? _unlimited : _links[frame.Sender];
        Link to = frame.Sender == ClientHost ? _unlimited : _links[frame.Receiver];
        double? arrival = from.Outgoing.Transmit(frame, Now) + (Math.Max(from.RoundTrip, to.RoundTrip) / 2);
        frame.Next = to.Incoming;
        ScheduleOrDrop(frame, Random.Shared.NextDouble() < Math.Max(from.Loss, to.Loss) ? null : arrival);
        return true;
    }

    private void ScheduleOrDrop(Frame frame, double? due)
    {
        if (due is not null && _inFlight.Count < FramesInFlightMax)
        {
            _inFlight.Enqueue(frame, (due.Value, _order++));
        }
        else
        {
            _pool.Push(frame);
        }
    }

    private sealed class Link
    {
        public Bottleneck Outgoing { get; } = new();

        public Bottleneck Incoming { get; } = new();

        public double RoundTrip { get; set; }

        public double Loss { get; set; }
    }
}
