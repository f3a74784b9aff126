using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Connections;

/// <summary>Who is connected to this node, by whatever protocol: one row a connection, for people who look after the cluster.</summary>
internal sealed class ConnectedClients
{
    private readonly ConcurrentDictionary<ClientRecord, byte> _open = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _counts = [];
    private long _nextSweepMs;

    /// <summary>Those that are connected now, who came last at the end.</summary>
    public ClientRecord[] ToArray() => [.. _open.Keys.OrderBy(client => client.Since)];

    /// <summary>Keeps the connections of a port for as long as they are open.</summary>
    /// <param name="protocol">What is spoken there.</param>
    public Func<ConnectionDelegate, ConnectionDelegate> Keep(string protocol) => next => async connection =>
    {
        var client = new ClientRecord(protocol, connection.RemoteEndPoint, DateTimeOffset.UtcNow)
        {
            Connection = connection,
            Reserved = connection.Features.Get<ReservedConnection>(),
        };
        connection.Features.Set(client);
        _open.TryAdd(client, 0);
        try
        {
            await next(connection);
        }
        finally
        {
            _open.TryRemove(client, out _);
            Discharge(client);
        }
    };

    /// <summary>Notes what a request by HTTP says of its client.</summary>
    public static RequestDelegate NoteRequest(RequestDelegate next) => context =>
    {
        if (context.Features.Get<ClientRecord>() is { } client)
        {
            client.Endpoint = context.GetEndpoint();
            client.Name = context.Request.Headers.UserAgent;
            client.Grant = context.Features.Get<Grant>() ?? client.Grant;
        }

        return next(context);
    };

    public int Count(string owner)
    {
        lock (_gate)
        {
            return _counts.GetValueOrDefault(owner);
        }
    }

    public string[] ListOwners()
    {
        lock (_gate)
        {
            return [.. _counts.Keys];
        }
    }

    /// <summary>Moves a connection to an owner, unless that has the maximum. A proxy uses one connection for many tokens.</summary>
    public bool TryCharge(ClientRecord client, string owner, long max)
    {
        lock (_gate)
        {
            Discharge(client);
            if (Count(owner) >= max)
            {
                return false;
            }

            _counts[owner] = Count(owner) + 1;
            client.Owner = owner;
            return true;
        }
    }

    public void Close(string owner) => Close(client => client.Owner == owner && !client.IsManagingQuotas);

    /// <summary>Closes the idle HTTP connections of revoked tokens, at most once a second. A revocation ends only their requests.</summary>
    public void CloseRevoked()
    {
        long nowMs = Environment.TickCount64;
        if (nowMs >= Volatile.Read(ref _nextSweepMs))
        {
            Volatile.Write(ref _nextSweepMs, nowMs + 1_000);
            Close(client => client is { Protocol: "http", Grant.Revoked.IsCancellationRequested: true });
        }
    }

    public void Close(Func<ClientRecord, bool> isSelected)
    {
        foreach (ClientRecord client in _open.Keys.Where(isSelected))
        {
            Discharge(client);
            client.Connection.Abort();
        }
    }

    private void Discharge(ClientRecord client)
    {
        lock (_gate)
        {
            if (client.Owner is { } owner && --_counts[owner] == 0)
            {
                _counts.Remove(owner);
            }

            client.Owner = null;
        }
    }
}

/// <summary>A client, as far as it has said who it is.</summary>
/// <param name="protocol">What it speaks.</param>
/// <param name="address">Where it is; null if the system does not say.</param>
/// <param name="since">When it connected.</param>
internal sealed class ClientRecord(string protocol, EndPoint? address, DateTimeOffset since)
{
    private const int NameCharsMax = 256;

    /// <summary><c>http</c>, <c>lines</c>, <c>chat</c> or <c>kafka</c>.</summary>
    public string Protocol => protocol;

    public EndPoint? Address => address;

    public DateTimeOffset Since => since;

    /// <summary>What it calls itself: a user agent, a client id of Kafka, a name in the chat; null if it has said nothing.</summary>
    public string? Name
    {
        get;
        set => field = value is { Length: > NameCharsMax } ? value[..NameCharsMax] : value;
    }

    /// <summary>The token that it showed last; null if it showed none.</summary>
    public Grant? Grant { get; set; }

    /// <summary>The route of its last HTTP request.</summary>
    public Endpoint? Endpoint { get; set; }

    public required ConnectionContext Connection { get; init; }

    /// <summary>Null unless the connection is in a <see cref="ConnectionReserve"/>.</summary>
    public ReservedConnection? Reserved { get; init; }

    /// <summary>The token that the connection is charged to, or null.</summary>
    public string? Owner { get; set; }

    /// <summary>Whether its last request may release the admin's own connections, and still needs its response.</summary>
    public bool IsManagingQuotas { get; set; }
}
