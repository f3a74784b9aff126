using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;

namespace Wiber.Client.Testing;

/// <content>Faults, at once and on order.</content>
public sealed partial class WiberTestCluster
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    private readonly CancellationTokenSource _end = new();
    private readonly List<Task> _orders = [];

    /// <summary>Kills a node, as a crash would.</summary>
    /// <param name="node">Its id, such as n1.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task KillAsync(string node, CancellationToken cancellationToken = default) =>
        ProcessOf(node).KillAsync(cancellationToken);

    /// <summary>Kills the leader; the others elect another one.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The id of the node that led.</returns>
    public Task<string> KillLeaderAsync(CancellationToken cancellationToken = default) => StrikeLeaderAsync(KillAsync, cancellationToken);

    /// <summary>Halts a node where it is, as a long pause of its machine would, until <see cref="ResumeAsync"/>.</summary>
    /// <param name="node">Its id.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task SuspendAsync(string node, CancellationToken cancellationToken = default) =>
        ProcessOf(node).SuspendAsync(cancellationToken);

    /// <summary>Halts the leader. The others find that out by its silence, within an election timeout.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The id of the node that led.</returns>
    public Task<string> SuspendLeaderAsync(CancellationToken cancellationToken = default) =>
        StrikeLeaderAsync(SuspendAsync, cancellationToken);

    /// <summary>Lets a halted node go on.</summary>
    /// <param name="node">Its id.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task ResumeAsync(string node, CancellationToken cancellationToken = default) =>
        ProcessOf(node).ResumeAsync(cancellationToken);

    /// <summary>
    /// Cuts a node off from all others, as a broken network would, until <see cref="HealAsync"/> or a restart. Clients reach it as before.
    /// </summary>
    /// <param name="node">Its id.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task IsolateAsync(string node, CancellationToken cancellationToken = default) =>
        Client.IsolateAsync(Find(node).ClientUri, null, cancellationToken);

    /// <summary>Cuts the leader off from the others, which elect another one.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The id of the node that led.</returns>
    public Task<string> IsolateLeaderAsync(CancellationToken cancellationToken = default) =>
        StrikeLeaderAsync(IsolateAsync, cancellationToken);

    /// <summary>Lets a node reach the others again.</summary>
    /// <param name="node">Its id.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task HealAsync(string node, CancellationToken cancellationToken = default) =>
        Client.HealAsync(Find(node).ClientUri, cancellationToken);

    /// <summary>Stops a node in good order if it runs, also a halted one, and starts it.</summary>
    /// <param name="node">Its id.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="NodeStartException">It did not start; the message says why.</exception>
    public async Task RestartAsync(string node, CancellationToken cancellationToken = default)
    {
        await ResumeAsync(node, cancellationToken).ConfigureAwait(false);
        await ProcessOf(node).RestartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Orders a fault for when a topic has so many messages: <c>cluster.AfterMessagesAsync("orders", 100, cluster.KillLeaderAsync)</c>.
    /// </summary>
    /// <param name="topic">The topic. It need not exist yet.</param>
    /// <param name="count">How many messages, from the topic's first one on.</param>
    /// <param name="fault">What happens then.</param>
    /// <param name="cancellationToken">Takes the order back.</param>
    /// <returns>Ends when the fault has happened: await it, or a fault that did not come goes unnoticed.</returns>
    /// <exception cref="TimeoutException">There are fewer messages after <see cref="WiberTestClusterOptions.Timeout"/>.</exception>
    public Task AfterMessagesAsync(
        string topic, long count, Func<CancellationToken, Task> fault, CancellationToken cancellationToken = default) =>
        OrderAsync(token => WaitForMessagesAsync(topic, count, token), fault, cancellationToken);

    /// <summary>Orders a fault for when a condition holds.</summary>
    /// <param name="condition">Asked again and again, 10 ms after each answer.</param>
    /// <param name="fault">What happens then.</param>
    /// <param name="cancellationToken">Takes the order back.</param>
    /// <returns>Ends when the fault has happened: await it, or a fault that did not come goes unnoticed.</returns>
    /// <exception cref="TimeoutException">The condition does not hold after <see cref="WiberTestClusterOptions.Timeout"/>.</exception>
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
                throw new TimeoutException($"the condition for a fault does not hold after {_options.Timeout.TotalSeconds:0.#} s");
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
        $"the cluster has no node {node}, but {string.Join(", ", Config.Nodes.Select(each => each.Id))}", nameof(node));
}
