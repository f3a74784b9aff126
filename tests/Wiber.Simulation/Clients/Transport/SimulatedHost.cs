using Wiber.Client.Transport.Policy;

namespace Wiber.Simulation.Clients.Transport;

internal enum HostCondition
{
    Healthy,

    /// <summary>Connections are refused or reset.</summary>
    Down,

    /// <summary>The kernel accepts connections and requests, but the process does not run.</summary>
    Suspended,

    /// <summary>No packet gets through.</summary>
    Dropping,
}

/// <summary>A node as one client reaches it, with the client's connection pool. Times are in milliseconds.</summary>
internal sealed class SimulatedHost(int number)
{
    private readonly List<Opening> _openings = [];
    private int _idle;

    public int Number => number;

    public Uri Address { get; } = new($"https://n{number + 1}");

    public HostCondition Condition { get; private set; }

    public long ConditionSince { get; private set; } = Timing.Never;

    /// <summary>How long a TLS handshake takes.</summary>
    public int HandshakeMs { get; set; }

    /// <summary>The header that the node returns to a request for its progress, or null.</summary>
    public string? Progress { get; set; }

    /// <summary>How many of the next health checks take a dead connection.</summary>
    public int DeadConnections { get; set; }

    public int ConnectionsOpened { get; private set; }

    public long LastOpened { get; private set; } = Timing.Never;

    public int HandshakesInFlight => _openings.Count(opening => opening.Setup.HasBegunHandshake);

    /// <summary>Whether the client has connected to the node since it last saw it down.</summary>
    public bool IsConfirmed { get; set; }

    /// <summary>The longest time that a connection has taken to open.</summary>
    public long SetupMsMax { get; private set; }

    public void Change(HostCondition condition, long now) =>
        (Condition, ConditionSince, _idle) =
            (condition, condition == Condition ? ConditionSince : now, condition == HostCondition.Down ? 0 : _idle);

    /// <summary>Like <see cref="SocketsHttpHandler"/>, opens a connection unless enough are being opened for the waiting requests.</summary>
    public bool TryTakeConnection(LinkTable links, PendingRequest request, int waiting)
    {
        if (_idle == 0 && _openings.Count < waiting)
        {
            _openings.Add(new Opening(new ConnectionSetup(links, Address, request) { UsesTls = true }));
            _openings[^1].Setup.NoteResolved();
            Step(links.Time.Now);
        }

        bool isTaken = _idle > 0;
        _idle -= isTaken ? 1 : 0;
        return isTaken;
    }

    public void ReturnConnection() => _idle++;

    public void Step(long now)
    {
        for (int i = 0; i < _openings.Count; i++)
        {
            if (Advance(_openings[i], now) is { } isOpen)
            {
                _openings[i].Setup.End(isOpen);
                SetupMsMax = Math.Max(SetupMsMax, isOpen ? now - _openings[i].Setup.Start : 0);
                _openings.RemoveAt(i--);
                IsConfirmed |= isOpen;
                _idle += isOpen ? 1 : 0;
                ConnectionsOpened += isOpen ? 1 : 0;
                LastOpened = isOpen ? now : LastOpened;
            }
        }
    }

    private bool? Advance(Opening opening, long now)
    {
        if (Condition == HostCondition.Down || now - opening.Setup.Start >= Timing.SetupMsMax)
        {
            return false;
        }

        if (!opening.IsAccepted && Condition != HostCondition.Dropping)
        {
            opening.IsAccepted = true;
            opening.Setup.NoteAccepted();
        }

        if (opening is { IsAccepted: true, End: null } && opening.Setup.TryBeginHandshake())
        {
            opening.End = now + HandshakeMs;
            TransportChecks.HandshakesAreBounded(this, _openings.Select(each => now + HandshakeMs - each.End));
        }

        return Condition == HostCondition.Healthy && now >= opening.End ? true : null;
    }

    private sealed record Opening(ConnectionSetup Setup)
    {
        public bool IsAccepted { get; set; }

        public long? End { get; set; }
    }
}
