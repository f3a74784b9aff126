using Wiber.Client;

namespace Wiber.PowerShell.Connection;

/// <summary>
/// Keeps the connections of finished cmdlets for a few seconds, so that a loop does not parse cluster.toml, connect and find the
/// leader for each message. A connection serves one cmdlet at a time. Thread-safe.
/// </summary>
internal static class ConnectionPool
{
    private const int IdleMs = 5_000;
    private const int IdleCountMax = 64;

    /// <summary>The most recently returned connection is last.</summary>
    private static readonly List<PooledConnection> Idle = [];

    private static readonly Timer Expiry = new(_ => CloseIdle(IdleMs));

    /// <summary>Returns an idle connection that is equivalent to a new one, or else a new one.</summary>
    public static PooledConnection Rent(ClusterTarget target, WiberClientOptions options)
    {
        WiberClientOptions key = options with { Report = null, ReportThrottling = null };

        // A client throttles its reports, so those that a quiet cmdlet discarded would be missing from the next verbose one.
        bool isVerbose = options.Report is not null;
        PooledConnection? connection;
        lock (Idle)
        {
            connection = Idle.FindLast(each => each.Target == target && each.Options == key && each.IsVerbose == isVerbose);
            Idle.Remove(connection!);
        }

        if (connection is { IsCurrent: false })
        {
            connection.Connection.Dispose();
            connection = null;
        }

        connection ??= new PooledConnection(target, key) { IsVerbose = isVerbose };
        connection.Report = options.Report;
        connection.ReportThrottling = options.ReportThrottling;
        return connection;
    }

    public static void Return(PooledConnection connection)
    {
        connection.Report = null;
        connection.ReportThrottling = null;
        lock (Idle)
        {
            if (Idle.Count == IdleCountMax)
            {
                Idle[0].Connection.Dispose();
                Idle.RemoveAt(0);
            }

            connection.IdleSince = Environment.TickCount64;
            Idle.Add(connection);
            if (Idle.Count == 1)
            {
                Expiry.Change(IdleMs, Timeout.Infinite);
            }
        }
    }

    /// <summary>Closes all idle connections.</summary>
    public static void Clear() => CloseIdle(idleMs: 0);

    private static void CloseIdle(int idleMs)
    {
        long now = Environment.TickCount64;
        List<PooledConnection> expired;
        lock (Idle)
        {
            expired = Idle.FindAll(each => now - each.IdleSince >= idleMs);
            Idle.RemoveRange(0, expired.Count);
            Expiry.Change(Idle is [var oldest, ..] ? Math.Max(0, oldest.IdleSince + IdleMs - now) : Timeout.Infinite, Timeout.Infinite);
        }

        expired.ForEach(each => each.Connection.Dispose());
    }
}
