namespace Wiber.Client.Transport.Policy;

// What the address itself leads to. That is independent of the state, because a member may be reachable through an entry.
internal sealed partial class NodeLink
{
    private Probe? _verification;
    private long _verificationIntervalMs;
    private bool _isVerified;

    public Uri Address { get; private set; } = address;

    /// <summary>Whether the caller specified the address.</summary>
    public bool IsSeed { get; init; }

    /// <summary>The member that advertises the address, or last did.</summary>
    public string? Member { get; private set; }

    /// <summary>Whether the address is in the current membership.</summary>
    public bool IsCurrent { get; private set; }

    public bool IsKnown => IsSeed || Member is not null;

    public bool IsTrusted => IsSeed || _isVerified;

    /// <summary>Whether requests for other members may be sent here.</summary>
    public bool IsEntry => IsSeed || (_isVerified && IsCurrent);

    /// <summary>The node that last responded at the address.</summary>
    public string? Responder { get; private set; }

    /// <summary>Whether the member is reached through other nodes until its own address responds again.</summary>
    public bool IsDetoured { get; private set; }

    /// <summary>Orders the failures of all addresses; 0 if this one has responded since.</summary>
    public long LastFailure { get; private set; }

    public void NoteAdvertised(string member, Uri advertised) =>
        (Address, Member, IsCurrent) = (IsKnown ? Address : advertised, member, true);

    public void NoteUnlisted() => (Member, IsCurrent) = (IsSeed ? null : Member, false);

    public void NoteOwnCluster(string? responder) => (Responder, LastFailure, IsDetoured, _isVerified) = (responder, 0, false, true);

    public void NoteAddressFailure(long number, bool isOtherCluster) => (LastFailure, _isVerified) = (number, _isVerified && !isOtherCluster);

    public void NoteClusterReplaced() => (Responder, IsDetoured, _isVerified) = (null, false, false);

    /// <summary>Other nodes reach the member, although this client has failed to.</summary>
    public void NoteReachedByPeers() => IsDetoured = IsCurrent;

    /// <summary>The member's own address is no worse than a detour that fails.</summary>
    public void NoteDetourFailure() => IsDetoured = false;

    /// <summary>Finds out, without a token, which cluster and node respond at the address.</summary>
    /// <param name="ageMsMax">Limits the interval between two verifications, which otherwise keeps doubling.</param>
    public Probe Verify(long ageMsMax)
    {
        if (_verification is null
            || (_verification.HasEnded && time.Now - _verification.Start >= Math.Min(_verificationIntervalMs, ageMsMax)))
        {
            _verificationIntervalMs = Math.Clamp(_verificationIntervalMs * 2, Timing.RepeatMsMin, Timing.RepeatMsMax);
            _verification = Order(Probe.Verification);
        }

        return _verification;
    }

    /// <summary>Whether a verification is in flight that began less than <paramref name="limitMs"/> ago.</summary>
    public bool IsVerifying(long limitMs) => _verification is { HasEnded: false } probe && !time.IsDue(probe.Start + limitMs);
}
