namespace Wiber.Client.Transport.Policy;

/// <summary>
/// The events of a connection that is being opened. For the request that needs it, name resolution does not count, and the
/// handshake gets extra time once the host has accepted the connection. A host that drops packets gets none.
/// </summary>
internal sealed class ConnectionSetup
{
    private readonly PolicyTime _time;
    private readonly NodeLink _host;
    private readonly PendingRequest? _request;

    /// <summary>Name resolution begins.</summary>
    public ConnectionSetup(LinkTable links, Uri target, PendingRequest? request)
    {
        (_time, _host, _request, Start) = (links.Time, links.FindHost(target), request, links.Time.Now);
        _host.BeginSetup();
        request?.RestartTimeout(Timing.SetupMsMax);
    }

    public long Start { get; }

    public bool UsesTls { get; init; }

    public bool HasBegunHandshake { get; private set; }

    public void NoteResolved() => _request?.RestartTimeout(extraMs: 0);

    public void NoteAccepted() => _request?.RestartTimeout(Timing.HandshakeMs);

    /// <summary>Returns whether TLS and the identity check may begin. The driver asks after every event until they may.</summary>
    public bool TryBeginHandshake() => HasBegunHandshake = _host.TryBeginHandshake();

    /// <summary>The handshake waits for others of this process with the same host, and some of them have succeeded.</summary>
    public void NoteQueueAdvanced()
    {
        _host.NoteOtherHandshake();
        _request?.Budget?.NoteTransfer(_time.Now);
        _request?.RestartTimeout(Timing.HandshakeMs);
    }

    public void End(bool isOpen)
    {
        _host.EndSetup(this, isOpen);
        if (isOpen)
        {
            _request?.NoteConnected();
            _request?.Budget?.NoteConnected(_time.Now - Start);
        }
    }
}
