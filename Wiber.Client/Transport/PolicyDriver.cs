using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>Runs a client's <see cref="ClientPolicy"/> under one lock, with one timer. An idle client does not tick.</summary>
internal sealed class PolicyDriver
{
    private readonly object _sync = new();
    private readonly Dictionary<PendingRequest, (CancellationTokenSource Abandon, Func<ByteCounts?> Sample)> _requests = [];
    private readonly List<(Func<ClientPolicy, bool> Condition, TaskCompletionSource Done)> _waiters = [];
    private readonly ClientPolicy _policy;
    private readonly Action<Probe> _send;
    private readonly ITimer _timer;
    private long _timerDue = Timing.Forever;
    private long _lastTick = Timing.Never;

    /// <param name="policy">The policy, which only this driver may use from now on.</param>
    /// <param name="time">The clock.</param>
    /// <param name="send">Sends a probe. It is called in the thread pool.</param>
    public PolicyDriver(ClientPolicy policy, TimeProvider time, Action<Probe> send)
    {
        (_policy, Time, _send) = (policy, time, send);
        _timer = time.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public TimeProvider Time { get; }

    /// <summary>Reports an event or asks a question, and then carries out what the policy has ordered.</summary>
    public T Run<T>(Func<ClientPolicy, T> step)
    {
        lock (_sync)
        {
            _policy.Time.Now = Time.NowMs();
            T result = step(_policy);
            CarryOut();
            return result;
        }
    }

    public void Run(Action<ClientPolicy> step) => Run(policy =>
    {
        step(policy);
        return true;
    });

    /// <summary>Puts a request under the policy's timeouts until <see cref="End"/>.</summary>
    /// <param name="create">Creates the request.</param>
    /// <param name="abandon">Is canceled if the policy abandons the request. Its callbacks run in the thread pool.</param>
    /// <param name="sample">Reads the byte counts of the request's connection.</param>
    public PendingRequest Begin(Func<ClientPolicy, PendingRequest> create, CancellationTokenSource abandon, Func<ByteCounts?> sample) =>
        Run(policy =>
        {
            PendingRequest request = create(policy);
            _requests.Add(request, (abandon, sample));
            policy.Begin(request);

            // A write that is never sent has a known outcome.
            if (request.Budget?.LeftMs <= 0)
            {
                _ = abandon.CancelAsync();
            }

            return request;
        });

    public void End(PendingRequest request)
    {
        lock (_sync)
        {
            _requests.Remove(request);
            _policy.End(request);
        }
    }

    /// <summary>Evaluates a condition after every event, in the order of the callers, until it is true once.</summary>
    public async ValueTask WaitAsync(Func<ClientPolicy, bool> condition, CancellationToken cancellationToken)
    {
        TaskCompletionSource done;
        lock (_sync)
        {
            if (Run(condition))
            {
                return;
            }

            done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiters.Add((condition, done));
        }

        using CancellationTokenRegistration canceled = cancellationToken.Register(() => Run(_ => done.TrySetCanceled(cancellationToken)));
        await done.Task.ConfigureAwait(false);
    }

    /// <summary>Waits in one of the client's own queues.</summary>
    /// <exception cref="OperationCanceledException">The caller has canceled, or the call has timed out.</exception>
    public async Task<T> WaitInQueueAsync<T>(CallBudget budget, Func<CancellationToken, Task<T>> wait, CancellationToken cancellationToken)
    {
        using var expired = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<T> turn = wait(expired.Token);
        while (!turn.IsCompleted && Run(_ => budget.LeftMs) is > 0 and var leftMs)
        {
            await turn.WaitAtMost(leftMs, Time, CancellationToken.None);
            Run(_ => budget.NoteQueued());
        }

        await expired.CancelAsync().ConfigureAwait(false);
        return await turn.ConfigureAwait(false);
    }

    private void Tick()
    {
        // Sampling makes system calls and takes other locks, so it runs outside this one.
        (PendingRequest Request, ByteCounts? Counts)[] samples =
        [
            .. Run(policy => _requests.Where(each => each.Key.NextSample <= policy.Time.Now).ToArray())
                .Select(each => (each.Key, each.Value.Sample())),
        ];
        Run(policy =>
        {
            (_timerDue, _lastTick) = (Timing.Forever, policy.Time.Now);
            foreach ((PendingRequest request, ByteCounts? counts) in samples.Where(each => _requests.ContainsKey(each.Request)))
            {
                policy.NoteSample(request, counts);
            }

            policy.Tick().ForEach(request => _ = _requests[request].Abandon.CancelAsync());
        });
    }

    private void CarryOut()
    {
        if (_waiters.Count > 0)
        {
            _waiters.RemoveAll(waiter => waiter.Done.Task.IsCanceled || (waiter.Condition(_policy) && waiter.Done.TrySetResult()));
        }

        while (_policy.Links.Probes.TryDequeue(out Probe? probe))
        {
            ThreadPool.UnsafeQueueUserWorkItem(_send, probe, preferLocal: false);
        }

        long due = Math.Max(_policy.Time.NextTick, _lastTick + Timing.TickMs);
        if (due < _timerDue)
        {
            _timerDue = due;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Clamp(due - _policy.Time.Now, 1, int.MaxValue)), Timeout.InfiniteTimeSpan);
        }
    }
}
