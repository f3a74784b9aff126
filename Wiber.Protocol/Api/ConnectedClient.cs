namespace Wiber.Client.Api;

/// <summary>Represents the clients that are connected to a node.</summary>
public sealed record ClientList
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the total number of connected clients.</summary>
    public required int Count { get; init; }

    /// <summary>Gets up to 1,000 of the most recently connected clients, newest last.</summary>
    public required IReadOnlyList<ConnectedClient> Clients { get; init; }
}

/// <summary>Represents a client connection to a node.</summary>
public sealed record ConnectedClient
{
    /// <summary>Gets the protocol: <c>http</c>, <c>lines</c>, <c>chat</c> or <c>kafka</c>.</summary>
    public required string Protocol { get; init; }

    /// <summary>Gets the remote address as <c>host:port</c>, or null if it is unavailable.</summary>
    public string? Address { get; init; }

    /// <summary>Gets the name that the client reported, or null.</summary>
    public string? Name { get; init; }

    /// <summary>Gets the name of the token that the client last presented, or null.</summary>
    public string? Token { get; init; }

    /// <summary>Gets the role of that token: <c>read</c>, <c>write</c> or <c>admin</c>.</summary>
    public string? Role { get; init; }

    /// <summary>Gets the time of the connection, by the node's wall clock.</summary>
    public required DateTimeOffset Since { get; init; }
}
