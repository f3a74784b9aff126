namespace Wiber.Client.Transport.Policy;

// Chooses the node for the next attempt.
internal sealed partial class LinkTable
{
    private Uri? _preferred;

    /// <summary>The node that calls try first: the last known leader.</summary>
    public Uri Preferred
    {
        get => _preferred ?? _seeds[0];
        set => _preferred = value;
    }

    /// <summary>
    /// The nodes that calls fail over to. A client with one seed stays with it for as long as it responds as a member, because
    /// callers use such a client to address one node.
    /// </summary>
    public Uri[] ListNodes()
    {
        if (View is null || (_seeds.Length == 1 && _links[0] is { LastFailure: 0 } only && IsMember(only.Responder) && !IsMisdirected(only)))
        {
            return _seeds;
        }

        // A seed that shadows a member's address stands for that member, so the others must be listed even if they are forwarded.
        bool listsAll = _links.Exists(IsMisdirected);
        return [.. _seeds, .. _links.Where(link => !link.IsSeed && link.IsCurrent && (listsAll || IsDirect(link))).Select(link => link.Address)];
    }

    public Uri ChooseFirst() => SkipSilent(Preferred, justFailed: null);

    public Uri ChooseAfter(Uri position, Uri justFailed) => SkipSilent(Next(position, justFailed), justFailed);

    /// <summary>Whether requests for the leader have to go through a follower. A health check ends that.</summary>
    /// <param name="leader">The node that a follower has named.</param>
    /// <param name="isNamedAgain">
    /// Whether the call has just followed the same redirect. Earlier refusals prove nothing, because the node may have restarted since.
    /// </param>
    public bool IsUnreachable(Uri leader, bool isNamedAgain)
    {
        NodeLink link = this[leader];
        if (View is not null && link is { IsKnown: false } or { HasResponded: false, State: not LinkState.Silent, FailingForMs: not null })
        {
            return true;
        }

        if (link.FailingForMs >= Timing.ForwardAfterMs && (isNamedAgain || link.State == LinkState.Silent))
        {
            link.Check();
            return true;
        }

        return false;
    }

    /// <summary>
    /// Chooses the node for the next call after a success. Returns the member that has handled the request, which is not the
    /// addressed node if that is a proxy or has forwarded it.
    /// </summary>
    public Uri NoteSuccess(Uri node, ResponseOrigin? origin)
    {
        Uri responder = FindAddress(origin?.Node) ?? node;
        if (responder != node && this[responder] is { FailingForMs: not null } link)
        {
            link.NoteReachedByPeers();
            link.NoteResponse();
        }

        // The response of a stalled node is valid, but the next call is to see what the majority has.
        Preferred = origin is { IsStalled: true } ? ChooseAfter(node, justFailed: node) : responder;
        return responder;
    }

    /// <summary>Returns the first node from this one on that is not silent, or this one if all are. Skipped nodes are checked.</summary>
    private Uri SkipSilent(Uri first, Uri? justFailed)
    {
        Uri node = first;
        for (int skipped = 0; this[node].State == LinkState.Silent; skipped++)
        {
            if (skipped > ListNodes().Length)
            {
                return first;
            }

            this[node].Check();
            node = Next(node, justFailed ?? node);
        }

        return node;
    }

    private Uri Next(Uri node, Uri justFailed)
    {
        // A leader that others named may not be in the list; the search then begins with the first.
        Uri[] nodes = ListNodes();
        int index = (Array.IndexOf(nodes, node) + 1) % nodes.Length;
        return nodes[index] == justFailed ? nodes[(index + 1) % nodes.Length] : nodes[index];
    }
}
