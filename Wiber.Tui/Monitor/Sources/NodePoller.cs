using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;

namespace Wiber.Tui.Monitor.Sources;

/// <summary>
/// Looks at a node twice a second, once while nothing changes: its process here, and what it answers; while nothing changes it is
/// asked at every other look only. One that cannot answer is not asked, and one that does not is asked less and less often; each
/// node has a poller of its own, so that none waits for another.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="process">Its process, if that can be on this machine.</param>
/// <param name="client">What it is asked with.</param>
/// <param name="queue">Where what was seen goes.</param>
/// <param name="signal">Raised when it is to be looked at at once.</param>
/// <param name="time">The clock.</param>
/// <param name="heard">Told of every answer.</param>
/// <param name="showsTimers">Whether the election timers are on the screen, which needs more frequent polls.</param>
internal sealed class NodePoller(
    NodeConfig node,
    NodeProcess? process,
    WiberClient client,
    EventQueue queue,
    PollSignal signal,
    TimeProvider time,
    Action<NodeStatus> heard,
    Func<bool> showsTimers)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan TimersInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan QuietInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(4);

    /// <summary>After so many looks at the same, nothing is going on.</summary>
    private const int QuietLooks = 6;

    private TimeSpan _patience = Interval;
    private long _lastQuestion;
    private long _lastEvent;
    private string? _told;
    private bool _hasResponded;
    private bool _isUnusable;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        (NodeProcessState Process, string?, long?, long?) seen = default;
        int same = 0;
        bool isRaised = true;
        while (true)
        {
            NodeProcessState state = process?.GetState() ?? new NodeProcessState(NodeRunState.Down, null);
            if (same >= QuietLooks && same % 2 == 0 && !isRaised && state == seen.Process)
            {
                same++;
                isRaised = await signal.WaitAsync(QuietInterval, cancellationToken);
                continue;
            }

            NodeStatus? status = state.State == NodeRunState.Suspended || !IsDue(state)
                ? null
                : await AskAsync(state, cancellationToken);
            await queue.PostAsync(new MonitorEvent.NodePolled(node.Id, state, status, _isUnusable), cancellationToken);
            if (status?.Raft is { } raft && raft.LastEvent != _lastEvent)
            {
                await ReadEventsAsync(cancellationToken);
            }

            (NodeProcessState, string?, long?, long?) now = (state, status?.Role, status?.Term, status?.AppliedIndex);

            // An action raises the signal, and an election can follow it.
            same = now == seen && !isRaised && !showsTimers() ? same + 1 : 0;
            seen = now;
            TimeSpan interval = same < QuietLooks ? Interval : QuietInterval;
            isRaised = await signal.WaitAsync(showsTimers() ? TimersInterval : interval, cancellationToken);
        }
    }

    private async Task ReadEventsAsync(CancellationToken cancellationToken)
    {
        try
        {
            RaftEventList list = await client.GetRaftEventsAsync(node.ClientUri, _lastEvent, cancellationToken);
            _lastEvent = list.Next;
            await queue.PostAsync(new MonitorEvent.RaftEventsRead(list.Events), cancellationToken);
        }
        catch (WiberApiException)
        {
            // The next poll reports the node's state, and reads from the same position.
        }
    }

    /// <summary>A process that runs here is asked every time; an address that did not answer, only now and then.</summary>
    private bool IsDue(NodeProcessState state) =>
        state.State == NodeRunState.Up || _lastQuestion == 0 || time.GetElapsedTime(_lastQuestion) >= _patience;

    private async Task<NodeStatus?> AskAsync(NodeProcessState state, CancellationToken cancellationToken)
    {
        _lastQuestion = time.GetTimestamp();
        _isUnusable = false;
        try
        {
            NodeStatus status = await client.GetStatusAsync(node.ClientUri, cancellationToken);
            _patience = Interval;
            _told = null;
            _hasResponded = true;
            heard(status);
            return status;
        }
        catch (WiberApiException error)
            when (_hasResponded && state.State == NodeRunState.Down && error.InnerException is OperationCanceledException)
        {
            // Without a local process, silence is shown as down. One slow response is not enough for that.
            _hasResponded = false;
            return await AskAsync(state, cancellationToken);
        }
        catch (WiberApiException error)
        {
            // That it does not answer is its status; another cluster at its address, or the node's own reason, is reported once.
            _isUnusable = error.Code == "not_ready";
            _patience = state.State == NodeRunState.Up || _patience >= IntervalMax ? _patience : 2 * _patience;
            if ((_isUnusable || error.Code == WiberErrorCodes.OtherCluster) && _told != error.LocalMessage)
            {
                _told = error.LocalMessage;
                string reason = _isUnusable ? $"{node.Id}: {error.Detail}" : _told;
                await queue.PostAsync(new MonitorEvent.Told(ActionText.Line(reason)), cancellationToken);
            }

            return null;
        }
    }
}
