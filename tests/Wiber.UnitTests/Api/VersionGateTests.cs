using Wiber.Node.Api.Cluster;

namespace Wiber.UnitTests.Api;

/// <summary>Goal: clients wait for the version of a new cluster, but a member that is down delays them only once.</summary>
public sealed class VersionGateTests
{
    [Fact]
    public async Task A_client_waits_for_the_raise()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var raised = new TaskCompletionSource();

        Task held = new VersionGate(() => !raised.Task.IsCompleted, int.MaxValue).WaitAsync(deadline.Token);

        Assert.False(held.IsCompleted);
        raised.SetResult();
        await held;
    }

    [Fact]
    public async Task Clients_are_not_held_again_after_the_timeout()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var gate = new VersionGate(() => true, timeoutMs: 1);

        await gate.WaitAsync(deadline.Token);

        Assert.True(gate.WaitAsync(deadline.Token).IsCompletedSuccessfully);
    }
}
