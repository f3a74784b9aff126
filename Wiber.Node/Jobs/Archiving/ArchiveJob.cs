using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Jobs.Archiving;

/// <summary>Runs the <see cref="Archiving.Archiver"/> on a thread of its own, with pacing and access to the other nodes.</summary>
internal sealed class ArchiveJob : IAsyncDisposable
{
    private const long TransferIntervalMs = 5_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly ReplicaLoop _loop;
    private readonly ArchivePeers _peers;
    private readonly ArchivePacer _pacer;
    private readonly RetryLog _retries;
    private readonly Action<Exception> _onFatal;
    private readonly CancellationTokenSource _stop = new();
    private readonly AutoResetEvent _woken = new(false);
    private Task _run = Task.CompletedTask;
    private long _transferAtMs;

    /// <param name="parts">The archiver's parts. The job supplies fetching and pacing.</param>
    /// <param name="loop">The replica.</param>
    /// <param name="peers">The other nodes.</param>
    /// <param name="onFatal">Called when the node cannot continue.</param>
    public ArchiveJob(ArchiverParts parts, ReplicaLoop loop, ArchivePeers peers, Action<Exception> onFatal)
    {
        _loop = loop;
        _retries = new RetryLog("archive", parts.Logger);
        _peers = peers;
        _onFatal = onFatal;
        _pacer = new ArchivePacer(
            () => NodeActivity.Of(parts.Broker), () => Archiver!.IsUrgent ? null : Archiver.BacklogBytes, _stop.Token);
        Archiver = new Archiver(parts with { Fetch = Fetch, Pace = _pacer.Pace });
    }

    public Archiver Archiver { get; }

    public void Start() =>
        _run = Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <inheritdoc cref="Archiver.TryCover"/>
    public bool TryCover(LogIndex through)
    {
        bool isCovered = Archiver.TryCover(through);
        if (!isCovered)
        {
            _woken.Set();
        }

        return isCovered;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _woken.Set();
        await _run;
        _woken.Dispose();
        _stop.Dispose();
    }

    private void Run()
    {
        try
        {
            while (!_stop.IsCancellationRequested)
            {
                _pacer.Begin();
                if (!TryRun())
                {
                    _woken.WaitOne(Interval);
                }
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node is stopping. The unfinished file was deleted.
        }
#pragma warning disable CA1031 // A node that silently stopped archiving would fill its disk.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            _onFatal(exception);
        }
    }

    private bool TryRun()
    {
        try
        {
            bool hasWorked = Archiver.Run(Environment.TickCount64);
            _retries.Record(null, Environment.TickCount64);
            return hasWorked;
        }
        catch (Exception exception) when (FailurePolicy.IsTransient(exception))
        {
            _retries.Record(exception, Environment.TickCount64);
            _stop.Token.WaitHandle.WaitOne(FailurePolicy.RetryMs);
            return false;
        }
    }

    /// <summary>A leader that lacks a range hands over, once it knows that another node has the range.</summary>
    private ArchivePage? Fetch(CopyRequest request)
    {
        ArchivePage? page = _peers.Fetch(request, _stop.Token);
        if (page is { Blocks.Count: > 0 }
            && _loop.Status.Role == Role.Leader
            && Environment.TickCount64 >= _transferAtMs
            && Archiver.Status.LacksRange)
        {
            _transferAtMs = Environment.TickCount64 + TransferIntervalMs;
            _loop.TryBring(new ReplicaEvent.TransferRequested());
        }

        return page;
    }
}
