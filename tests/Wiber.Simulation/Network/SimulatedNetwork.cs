using System.Buffers.Binary;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Network;

/// <summary>
/// Carries messages between nodes as the real frames, so that no two nodes share a buffer. Messages may be lost, doubled,
/// damaged, late and out of order; links
/// can be cut or clogged, each direction on its own. On a link with a bandwidth, frames queue and arrive gradually.
/// </summary>
internal sealed class SimulatedNetwork(World world, int nodes)
{
    private const uint Group = 1;
    private const int LateUsMax = 2_000_000;
    private const int ReportUs = 25_000;
    private const int InFlightMax = 20_000;

    private readonly Link[] _links = [.. Enumerable.Range(0, nodes * nodes).Select(_ => new Link())];
    private Action<NodeId, NodeId, RaftMessage> _deliver = (_, _, _) => { };
    private int _inFlight;
    private int _delayUsMax = world.Plan.DelayUsMax;

    /// <summary>Tells where messages go: from whom, to whom, and what.</summary>
    public void Attach(Action<NodeId, NodeId, RaftMessage> deliver) => _deliver = deliver;

    public void Cut(int from, int to) => _links[(from * nodes) + to].IsCut = true;

    public void Heal() => Array.ForEach(_links, link => link.IsCut = false);

    public void LimitDelay(int delayUsMax) => _delayUsMax = Math.Min(_delayUsMax, delayUsMax);

    /// <summary>Holds back everything on a link until then.</summary>
    public void Clog(int from, int to, long durationUs) => _links[(from * nodes) + to].ClearUs = world.Events.NowUs + durationUs;

    /// <summary>Whether anything gets through from one machine to another.</summary>
    public bool IsOpen(int from, int to) => !_links[(from * nodes) + to].IsCut;

    /// <summary>Drops the frames in flight, as a new connection does.</summary>
    public void DiscardBacklog(NodeId from, NodeId to)
    {
        Link link = LinkOf(from, to);
        link.Connection++;
        link.LastArrivalUs = 0;
    }

    /// <summary>Sends to a machine, for the disk that was known to be in it.</summary>
    public void Send(NodeId from, NodeId to, RaftMessage message)
    {
        Link link = LinkOf(from, to);
        world.Tally.Add("messages");
        if (link.IsCut || world.Chance(world.Plan.LossPerMille) || _inFlight >= InFlightMax)
        {
            world.Tally.Add("messages lost");
            return;
        }

        byte[] frame = Encode(message);
        bool isControl = world.Plan.BytesPerSecond > 0 && ControlStream.Carries(message);
        Carry(link, from, to, frame, isControl);
        if (world.Chance(world.Plan.DuplicatePerMille))
        {
            world.Tally.Add("messages doubled");
            Carry(link, from, to, frame, isControl);
        }
    }

    private static byte[] Encode(RaftMessage message)
    {
        int payloadBytes = PeerFrame.PayloadBytes(message);
        byte[] frame = new byte[PeerFrame.HeaderBytes + payloadBytes];
        PeerFrame.WriteHeader(frame, message, Group, payloadBytes);
        int position = PeerFrame.HeaderBytes;
        foreach (ReadOnlyMemory<byte> part in PeerFrame.PayloadParts(message))
        {
            part.CopyTo(frame.AsMemory(position));
            position += part.Length;
        }

        return frame;
    }

    private static RaftMessage? Decode(byte[] frame)
    {
        try
        {
            _ = PeerFrame.ReadPayloadBytes(frame, Group);
            return PeerFrame.Read(frame.AsSpan(0, PeerFrame.HeaderBytes), frame.AsMemory(PeerFrame.HeaderBytes), Group);
        }
        catch (PeerFrameException)
        {
            // A real node drops the connection; the frame is as good as lost.
            return null;
        }
    }

    private Link LinkOf(NodeId from, NodeId to) => _links[(NodeProfile.NumberOf(from.Value) * nodes) + NodeProfile.NumberOf(to.Value)];

    private void Carry(Link link, NodeId from, NodeId to, byte[] frame, bool isControl)
    {
        long delay = 100 + world.Random.Next(_delayUsMax);
        if (world.Chance(world.Plan.LatePerMille))
        {
            delay += world.Random.Next(LateUsMax);
        }

        long arrival = Math.Max(world.Events.NowUs + delay, link.ClearUs);
        if (!isControl && (world.Plan.IsOrdered || world.Plan.BytesPerSecond > 0))
        {
            arrival = link.LastArrivalUs = Transmit(link, from, to, frame, Math.Max(arrival, link.LastArrivalUs));
        }

        int connection = link.Connection;
        _inFlight++;

        // Every delivery has bytes of its own: a node writes into the records that it keeps.
        byte[] bytes = (byte[])frame.Clone();
        world.Events.After(arrival - world.Events.NowUs, () => Arrive(link, connection, from, to, bytes));
    }

    /// <summary>Reports a frame while its payload arrives, and returns when it is complete.</summary>
    private long Transmit(Link link, NodeId from, NodeId to, byte[] frame, long startUs)
    {
        if (world.Plan.BytesPerSecond == 0 || world.IsHealed)
        {
            return startUs;
        }

        // The simulated entries are tiny, so headers would take an unrealistic share of the bandwidth.
        long endUs = startUs + ((frame.Length - PeerFrame.HeaderBytes) * 1_000_000L / world.Plan.BytesPerSecond);
        int connection = link.Connection;
        for (long atUs = startUs + ReportUs; atUs < endUs; atUs += ReportUs)
        {
            world.Events.After(atUs - world.Events.NowUs, () =>
            {
                if (!link.IsCut && link.Connection == connection)
                {
                    world.Tally.Add("incomplete frames reported");
                    _deliver(from, to, PeerFrame.ReadIncomplete(frame)!);
                }
            });
        }

        return endUs;
    }

    private void Arrive(Link link, int connection, NodeId from, NodeId to, byte[] frame)
    {
        _inFlight--;
        if (link.IsCut || link.Connection != connection)
        {
            world.Tally.Add("messages lost");
            return;
        }

        if (world.Chance(world.Plan.DamagePerMille))
        {
            world.Tally.Add("messages damaged");
            frame[world.Random.Next(frame.Length)] ^= (byte)(1 << world.Random.Next(8));
        }

        RaftMessage? message = Decode(frame);
        if (message is null)
        {
            world.Tally.Add("damaged frames refused");
            return;
        }

        world.Trace.Mix(BinaryPrimitives.ReadUInt32LittleEndian(frame.AsSpan(56)));
        world.Trace.Line(to.Value, $"<- {from} {message}");
        _deliver(from, to, message);
    }

    private sealed class Link
    {
        public bool IsCut { get; set; }

        public int Connection { get; set; }

        public long ClearUs { get; set; }

        public long LastArrivalUs { get; set; }
    }
}
