using Wiber.Admin.Faults;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Faults;
using Wiber.Client.Processes;
using Wiber.Protocol.Faults;

namespace Wiber.Client.Testing;

/// <content>Provides immediate and scheduled fault injection.</content>
public sealed partial class WiberTestCluster
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    private readonly CancellationTokenSource _end = new();
    private readonly List<Task> _orders = [];

    private FaultControl Faults => new(Config, Client);

    /// <summary>Adds a fault, and completes when the nodes know it. <see cref="RecoverAsync"/> removes it.</summary>
    /// <param name="fault">The fault. If its code throws, the next delivery check fails.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The fault is invalid, or names a topic, group or node that does not exist.</exception>
    public async Task AddFaultAsync(Fault fault, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(fault);
        FaultRule[] rules = await Faults.AddAsync(fault, cancellationToken).ConfigureAwait(false);
        if (fault.Run is { } run)
        {
            _ = OrderAsync(_ => Task.CompletedTask, token => Faults.RunHeldAsync(rules, run, token), CancellationToken.None);
        }
    }

    /// <summary>
    /// Waits until a group has finished a topic, and compares what was acknowledged, stored and delivered with the application's
    /// results. The check also fails if a fault has never fired, or the topic has no message.
    /// </summary>
    /// <param name="check">What to compare.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="DeliveryAssertionException">The check failed. The message names the cause and the timeline.</exception>
    /// <exception cref="WiberApiException">The topic or group does not exist, or the cluster is unavailable.</exception>
    public async Task AssertDeliveryAsync(DeliveryCheck check, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(check);
        DeliveryVerdict verdict = await new DeliveryAssertion(Faults, check, _options.Timeout).RunAsync(cancellationToken).ConfigureAwait(false);
        if (!verdict.Passed)
        {
            throw new DeliveryAssertionException(verdict);
        }
    }

    /// <summary>Kills a node to simulate a crash.</summary>
    /// <param name="node">The node ID, such as n1.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task KillAsync(string node, CancellationToken cancellationToken = default) =>
        ProcessOf(node).KillAsync(cancellationToken);

    /// <summary>Kills the leader, so that the other nodes elect a new one.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The ID of the former leader.</returns>
    public Task<string> KillLeaderAsync(CancellationToken cancellationToken = default) => StrikeLeaderAsync(KillAsync, cancellationToken);

    /// <summary>Suspends a node's process until <see cref="ResumeAsync"/> is called, to simulate a long machine pause.</summary>
    /// <param name="node">The node ID.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task SuspendAsync(string node, CancellationToken cancellationToken = default) =>
        ProcessOf(node).SuspendAsync(cancellationToken);

    /// <summary>Suspends the leader. The other nodes detect the missing heartbeats within an election timeout.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The ID of the former leader.</returns>
    public Task<string> SuspendLeaderAsync(CancellationToken cancellationToken = default) =>
        StrikeLeaderAsync(SuspendAsync, cancellationToken);

    /// <summary>Resumes a suspended node.</summary>
    /// <param name="node">The node ID.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task ResumeAsync(string node, CancellationToken cancellationToken = default) =>
        ProcessOf(node).ResumeAsync(cancellationToken);

    /// <summary>
    /// Isolates a node from all other nodes until <see cref="HealAsync"/> is called or it restarts, to simulate a network
    /// partition. Clients can still reach it.
    /// </summary>
    /// <param name="node">The node ID.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task IsolateAsync(string node, CancellationToken cancellationToken = default) =>
        Client.IsolateAsync(Find(node).ClientUri, null, cancellationToken);

    /// <summary>Isolates the leader from the other nodes, which elect a new one.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The ID of the former leader.</returns>
    public Task<string> IsolateLeaderAsync(CancellationToken cancellationToken = default) =>
        StrikeLeaderAsync(IsolateAsync, cancellationToken);

    /// <summary>
    /// Gives a node's links to its peers a delay and a rate limit until <see cref="HealAsync"/> is called or it restarts.
    /// </summary>
    /// <param name="node">The node ID.</param>
    /// <param name="slowdown">The delay and the rate.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task SlowAsync(string node, NodeSlowdown slowdown, CancellationToken cancellationToken = default) =>
        Client.SlowAsync(Find(node).ClientUri, slowdown, cancellationToken);

    /// <summary>Sets a node's wall clock ahead or back until <see cref="HealAsync"/> is called or it restarts.</summary>
    /// <param name="node">The node ID.</param>
    /// <param name="skew">Up to one hour. A negative value sets the clock back.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task SkewClockAsync(string node, TimeSpan skew, CancellationToken cancellationToken = default) =>
        Client.SkewClockAsync(Find(node).ClientUri, skew, cancellationToken);

    /// <summary>Ends the isolation, the slowdown and the clock skew of a node.</summary>
    /// <param name="node">The node ID.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    public Task HealAsync(string node, CancellationToken cancellationToken = default) =>
        Client.HealAsync(Find(node).ClientUri, cancellationToken);

    /// <summary>Stops a node gracefully if it is running or suspended, and starts it again.</summary>
    /// <remarks>If a majority is running, waits up to 15 seconds until the node is ready.</remarks>
    /// <param name="node">The node ID.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="NodeStartException">The node failed to start. The message states the reason.</exception>
    public async Task RestartAsync(string node, CancellationToken cancellationToken = default)
    {
        await ResumeAsync(node, cancellationToken).ConfigureAwait(false);
        await ProcessOf(node).RestartAsync(cancellationToken).ConfigureAwait(false);
        await new ReadinessWait(Config, Client, _ => { }).RunAsync([Find(node)], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Schedules a fault for when a topic reaches a number of messages: <c>cluster.AfterMessagesAsync("orders", 100,
    /// cluster.KillLeaderAsync)</c>.
    /// </summary>
    /// <param name="topic">The topic. It does not have to exist yet.</param>
    /// <param name="count">The number of messages, counted from the first message of the topic.</param>
    /// <param name="fault">The fault to inject.</param>
    /// <param name="cancellationToken">The token to cancel the scheduled fault.</param>
    /// <returns>
    /// A task that completes after the fault is injected. Await it; otherwise a fault that never happens goes unnoticed.
    /// </returns>
    /// <exception cref="TimeoutException">
    /// The topic has fewer messages after <see cref="WiberTestClusterOptions.Timeout"/>.
    /// </exception>
    public Task AfterMessagesAsync(
        string topic, long count, Func<CancellationToken, Task> fault, CancellationToken cancellationToken = default) =>
        OrderAsync(token => WaitForMessagesAsync(topic, count, token), fault, cancellationToken);

    /// <summary>Schedules a fault for when a condition becomes true.</summary>
    /// <param name="condition">The condition, which is polled at intervals of 10 milliseconds.</param>
    /// <param name="fault">The fault to inject.</param>
    /// <param name="cancellationToken">The token to cancel the scheduled fault.</param>
    /// <returns>
    /// A task that completes after the fault is injected. Await it; otherwise a fault that never happens goes unnoticed.
    /// </returns>
    /// <exception cref="TimeoutException">
    /// The condition is still false after <see cref="WiberTestClusterOptions.Timeout"/>.
    /// </exception>
    public Task WhenAsync(
        Func<CancellationToken, Task<bool>> condition, Func<CancellationToken, Task> fault, CancellationToken cancellationToken = default) =>
        OrderAsync(token => WaitUntilAsync(condition, token), fault, cancellationToken);

    private Task OrderAsync(
        Func<CancellationToken, Task> wait, Func<CancellationToken, Task> fault, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(fault);
        var order = Task.Run(
            async () =>
            {
                using var either = CancellationTokenSource.CreateLinkedTokenSource(_end.Token, cancellationToken);
                await wait(either.Token).ConfigureAwait(false);
                await fault(either.Token).ConfigureAwait(false);
            },
            cancellationToken);
        lock (_orders)
        {
            _orders.Add(order);
        }

        return order;
    }

    private async Task WaitUntilAsync(Func<CancellationToken, Task<bool>> condition, CancellationToken cancellationToken)
    {
        long deadline = Environment.TickCount64 + (long)_options.Timeout.TotalMilliseconds;
        while (!await condition(cancellationToken).ConfigureAwait(false))
        {
            if (Environment.TickCount64 > deadline)
            {
                throw new TimeoutException(
                    $"the fault was not injected: its condition was still false after {_options.Timeout.TotalSeconds:0.#} s; "
                    + "check the condition, or increase the Timeout option");
            }

            await Task.Delay(LookInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>None may start a node again whose folder is about to go.</summary>
    private async Task CancelOrdersAsync()
    {
        Task[] orders;
        lock (_orders)
        {
            orders = [.. _orders];
        }

        await _end.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(orders).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<string> StrikeLeaderAsync(Func<string, CancellationToken, Task> fault, CancellationToken cancellationToken)
    {
        ClusterStatus status =
            await new ClusterWait(Client, _ => { }).ForLeaderAsync(_options.Timeout, cancellationToken).ConfigureAwait(false);
        await fault(status.Leader!, cancellationToken).ConfigureAwait(false);
        return status.Leader!;
    }

    private NodeProcess ProcessOf(string node) => new(Config, Find(node), _processOptions);

    private NodeConfig Find(string node) => Config.FindNode(node) ?? throw new ArgumentException(
        $"the cluster has no node {node}; its nodes are {string.Join(", ", Config.Nodes.Select(each => each.Id))}", nameof(node));
}
