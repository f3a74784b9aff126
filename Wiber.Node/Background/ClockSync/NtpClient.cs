using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Wiber.Client.Configuration;
using Wiber.Node.Clock;

namespace Wiber.Node.Background.ClockSync;

/// <summary>Asks one NTP server, and never more often than it likes to be asked.</summary>
internal sealed class NtpClient(NtpServer server, IClockSource clock)
{
    private const long PauseUsMin = 64_000_000;
    private const long PauseUsMax = 86_400_000_000;
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1);

    private long _pauseUs = PauseUsMin;
    private long? _askedUs;
    private bool _isForbidden;

    /// <summary>What came of the latest question.</summary>
    public NtpMeasurement Latest { get; private set; } = new() { Server = server.ToString(), Problem = "not queried yet" };

    /// <summary>Whether it may be asked again.</summary>
    public bool IsDue => !_isForbidden && !(clock.MonotonicUs - _askedUs < _pauseUs);

    public async Task AskAsync(CancellationToken cancellationToken)
    {
        _askedUs = clock.MonotonicUs;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(AnswerTimeout);
        try
        {
            Latest = await ExchangeAsync(timeout.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            Latest = new NtpMeasurement { Server = server.ToString(), Problem = "no response within one second" };
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            Latest = new NtpMeasurement { Server = server.ToString(), Problem = exception.Message };
        }
    }

    private async Task<NtpMeasurement> ExchangeAsync(CancellationToken cancellationToken)
    {
        IPAddress[] addresses = await Dns.GetHostAddressesAsync(server.Host, cancellationToken);
        IPAddress address = addresses.FirstOrDefault() ?? throw new SocketException((int)SocketError.HostNotFound);
        using var socket = new UdpClient(address.AddressFamily);
        await socket.Client.ConnectAsync(address, server.Port, cancellationToken);
        byte[] question = new byte[NtpAnswer.PacketBytes];
        ulong cookie = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        NtpAnswer.WriteQuestion(question, cookie);
        long sentUs = clock.MonotonicUs;
        await socket.Client.SendAsync(question, cancellationToken);
        byte[] packet = (await socket.ReceiveAsync(cancellationToken)).Buffer;
        long receivedUs = clock.MonotonicUs;
        (NtpAnswer? answer, string? problem) = NtpAnswer.Read(packet, cookie);
        if (answer is not null)
        {
            return NtpMeasurement.Of(server.ToString(), answer, sentUs, receivedUs);
        }

        Obey(problem!);
        return new NtpMeasurement { Server = server.ToString(), Problem = problem };
    }

    /// <summary>A server that says so is asked less often, or not at all any more (RFC 5905 §7.4).</summary>
    private void Obey(string problem)
    {
        _isForbidden |= problem is "kiss of death DENY" or "kiss of death RSTR";
        if (problem == "kiss of death RATE")
        {
            _pauseUs = Math.Min(_pauseUs * 2, PauseUsMax);
        }
    }
}

/// <summary>What the configured NTP servers say of the time, together.</summary>
internal sealed class NtpCheck
{
    private readonly NtpClient[] _clients;
    private readonly SynchronizedClock _clock;
    private readonly ILogger _logger;
    private readonly Dictionary<string, string?> _problems = [];
    private volatile IReadOnlyList<NtpMeasurement> _servers = [];

    public NtpCheck(IEnumerable<NtpServer> servers, SynchronizedClock clock, ILogger logger)
    {
        _clients = [.. servers.Select(server => new NtpClient(server, clock.Source))];
        _clock = clock;
        _logger = logger;
    }

    /// <summary>The latest of each server.</summary>
    public IReadOnlyList<NtpMeasurement> Servers => _servers;

    /// <summary>What more than half of those that can be used agree on.</summary>
    public ClusterTimeRange? Reference => NtpMeasurement.Agree(_servers, _clock.Source.MonotonicUs, _clock.Drift);

    /// <summary>Asks all servers that may be asked again, and returns whether there was one.</summary>
    public async Task<bool> AskAsync(CancellationToken cancellationToken)
    {
        NtpClient[] due = [.. _clients.Where(client => client.IsDue)];
        await Task.WhenAll(due.Select(client => client.AskAsync(cancellationToken)));
        _servers = [.. _clients.Select(client => client.Latest)];
        foreach (NtpMeasurement server in due.Select(client => client.Latest))
        {
            if (_problems.GetValueOrDefault(server.Server) != server.Problem)
            {
                _problems[server.Server] = server.Problem;
                _logger.LogInformation(
                    "CLOCK: NTP server {Server}: {Outcome}", server.Server, server.Problem ?? "responding; its time is in use");
            }
        }

        return due.Length > 0;
    }
}
