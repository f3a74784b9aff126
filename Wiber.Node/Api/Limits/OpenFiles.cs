using System.Net;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Processes;

namespace Wiber.Node.Api.Limits;

/// <summary>
/// The files that this process may have open. Connections get only a part of them: the log, its lookups and the libraries of the
/// runtime need new ones at any moment, and a process that gets none ends.
/// </summary>
/// <remarks>
/// Systems number what is open from 0 and give out the lowest number that is free. So a connection's own number says how full it is,
/// and one below a bound takes nothing of what is kept above it.
/// </remarks>
internal sealed class OpenFiles
{
    /// <summary>Files that are kept, where there are enough; of fewer a half.</summary>
    private const long KeptMax = 768;

    private readonly long _kept;
    private long _refused;

    /// <param name="max">How many there may be.</param>
    /// <param name="used">How many there are before anybody connects.</param>
    public OpenFiles(long max, long used)
    {
        Max = max;
        _kept = Math.Min((max - used) / 2, KeptMax);
        ClientsMax = max - used - _kept;
    }

    /// <summary>The most that may be open.</summary>
    public long Max { get; }

    /// <summary>How many clients can be connected while nothing else needs more files than at the start.</summary>
    public long ClientsMax { get; }

    /// <summary>The number of open files at which clients are rejected.</summary>
    public long UsableMax => Max - _kept;

    /// <summary>The reserved descriptors that the connections of admins may use.</summary>
    public long AdminsMax => _kept / 4;

    /// <summary>How many connections were refused.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Those of this process; null where the system has no such limit.</summary>
    public static OpenFiles? OfThisProcess() => OpenFileLimit.Of() is { } max ? new OpenFiles(max, Count()) : null;

    /// <summary>About how many are open.</summary>
    public static long Count()
    {
        using SafeFileHandle next = File.OpenHandle("/dev/null");
        return next.DangerousGetHandle();
    }

    public bool IsReserved(Socket connection) => connection.Handle >= UsableMax;

    public bool MayStayForAdmin(Socket connection) => connection.Handle < UsableMax + AdminsMax;

    /// <summary>Whether a new connection may stay. Other nodes get half of what is kept from clients.</summary>
    public bool MayStay(Socket connection, bool isOfNode)
    {
        if (connection.Handle < Max - (isOfNode ? _kept / 2 : _kept))
        {
            return true;
        }

        Interlocked.Increment(ref _refused);
        return false;
    }
}

/// <summary>Decides which new connections may stay, of whatever protocol, and says now and then that some may not.</summary>
/// <param name="files">The files of the process; null where the system has no limit for them: then all may.</param>
/// <param name="logger">Told of those that are refused.</param>
internal sealed class ConnectionGuard(OpenFiles? files, ILogger logger)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private long _nextLog = Environment.TickCount64;

    /// <summary>The ports that have a <see cref="Connections.ConnectionReserve"/>.</summary>
    public (int? Http, int? Kafka) AdminPorts { get; init; }

    /// <summary>Says so if there are not files enough for as many connections as may be.</summary>
    public void CheckRoomFor(long connectionsMax)
    {
        if (files?.ClientsMax < connectionsMax)
        {
            logger.LogWarning(
                "the limit of {Max} open files allows only {Clients} of the {Wanted} configured connections; "
                + "raise it (ulimit -n, LimitNOFILE=)",
                files.Max,
                files.ClientsMax,
                connectionsMax);
        }
    }

    /// <inheritdoc cref="OpenFiles.MayStay"/>
    public bool MayStay(Socket connection, bool isOfNode)
    {
        if (files is null || files.MayStay(connection, isOfNode))
        {
            return true;
        }

        long next = Interlocked.Read(ref _nextLog);
        long now = Environment.TickCount64;
        if (now >= next && Interlocked.CompareExchange(ref _nextLog, now + (long)LogInterval.TotalMilliseconds, next) == next)
        {
            logger.LogWarning(
                "REFUSED connections: the node is near its limit of {Max} open files and reserves the rest for its log; "
                + "raise the limit (ulimit -n, LimitNOFILE=)",
                files.Max);
        }

        return connection.LocalEndPoint is IPEndPoint local
            && (local.Port == AdminPorts.Http || local.Port == AdminPorts.Kafka)
            && files.MayStayForAdmin(connection);
    }
}
