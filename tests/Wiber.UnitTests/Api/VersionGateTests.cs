using Wiber.Node.Api.Cluster;
using Wiber.Node.Background;

namespace Wiber.UnitTests.Api;

/// <summary>Goal: clients wait for the version of a new cluster, but a member that is down delays them only once.</summary>
public sealed class VersionGateTests
{
    [Fact]
    public async Task A_client_wakes_the_raiser_and_waits_for_it()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var raised = new TaskCompletionSource();
        var raiser = new JobSignal();

        Task held = new VersionGate(() => !raised.Task.IsCompleted, raiser, int.MaxValue).WaitAsync(deadline.Token);

        await raiser.WaitAsync(Timeout.Infinite, deadline.Token);
        Assert.False(held.IsCompleted);
        raised.SetResult();
        await held;
    }

    [Fact]
    public async Task The_gate_stays_open_after_its_timeout()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var gate = new VersionGate(() => true, new JobSignal(), timeoutMs: 1);

        await gate.WaitAsync(deadline.Token);

        Assert.True(gate.WaitAsync(deadline.Token).IsCompletedSuccessfully);
    }
}
