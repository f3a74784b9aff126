using System.Text.RegularExpressions;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Security;

/// <summary>
/// Logs rejected logins, denied requests and admin actions. Each kind has its own limit, so that a flood of one cannot hide
/// another. Thread-safe.
/// </summary>
/// <param name="logger">The node's log.</param>
/// <param name="time">The clock; the system's by default.</param>
internal sealed partial class AuditLog(ILogger logger, TimeProvider? time = null)
{
    public const int RejectionsPerWindowMax = 60;
    public const int ActionsPerWindowMax = 1_000;

    private const int CharsMax = 400;

    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly Budget _logins = new(logger, time, LogLevel.Warning, "rejected logins", RejectionsPerWindowMax);
    private readonly Budget _denials = new(logger, time, LogLevel.Warning, "denied requests", RejectionsPerWindowMax);
    private readonly Budget _actions = new(logger, time, LogLevel.Information, "admin actions", ActionsPerWindowMax);

    public void RejectedLogin(ClientOrigin origin, string reason) =>
        _logins.Write($"rejected a login from {origin.Address} ({origin.Protocol}): {reason}", mayRepeat: false);

    public void Denied(string request, string token) => _denials.Write($"denied {Clean(request)} to {token}", mayRepeat: false);

    /// <param name="request">What was done.</param>
    /// <param name="token">The name of the caller's token.</param>
    /// <param name="isRead">Dashboards repeat their reads, so each is logged once per window.</param>
    public void Action(string request, string token, bool isRead = false) =>
        _actions.Write($"{Clean(request)} by {token}", mayRepeat: !isRead);

    /// <summary>Makes a client's text safe to log, even if the client has put a token where a name belongs.</summary>
    public static string Clean(string text)
    {
        string start = text.Length > CharsMax ? $"{text.AsSpan(0, CharsMax)}..." : text;
        return TerminalText.Escape(TokenPattern().Replace(start, "wiber_***"));
    }

    [GeneratedRegex("wiber_[A-Za-z0-9_-]{43}")]
    private static partial Regex TokenPattern();

    /// <summary>Limits the lines of one kind, and reports at the end of each window how many it omitted.</summary>
    private sealed class Budget(ILogger logger, TimeProvider? time, LogLevel level, string kind, int linesMax)
    {
        private readonly Lock _gate = new();
        private readonly HashSet<string> _written = [];
        private int _lines;
        private long _omitted;

        public void Write(string line, bool mayRepeat)
        {
            lock (_gate)
            {
                bool isRepeat = !mayRepeat && _written.Contains(line);
                if (isRepeat || _lines == linesMax)
                {
                    // A repeated read is routine; a repeated rejection may be someone guessing.
                    _omitted += isRepeat && level == LogLevel.Information ? 0 : 1;
                    return;
                }

                _written.Add(line);
                if (_lines++ == 0)
                {
                    _ = EndWindowAsync();
                }
            }

            logger.Log(level, "{Line}", line);
        }

        private async Task EndWindowAsync()
        {
            await Task.Delay(Window, time ?? TimeProvider.System).ConfigureAwait(false);
            long omitted;
            lock (_gate)
            {
                (omitted, _omitted, _lines) = (_omitted, 0, 0);
                _written.Clear();
            }

            if (omitted > 0)
            {
                logger.LogWarning("omitted {Count} more {Kind} of the last minute from this log", omitted, kind);
            }
        }
    }
}

/// <summary>Where a login comes from.</summary>
/// <param name="Protocol">The protocol, as in the list of clients.</param>
/// <param name="Address">The client's address; null if it is unknown.</param>
internal readonly record struct ClientOrigin(string Protocol, System.Net.IPAddress? Address);
