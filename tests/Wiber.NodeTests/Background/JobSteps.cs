using Wiber.Node.Background;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Background;

/// <summary>Runs single steps of a job on a real node.</summary>
internal static class JobSteps
{
    public static async Task SubmitAsync(this SingleNode node, params IEnumerable<ProposalBatch> batches)
    {
        foreach (ProposalBatch batch in batches)
        {
            var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            batch.Submit(node.Get<ReplicaLoop>().TryPropose, resumed.SetResult);
            await resumed.Task.WaitAsync(TimeSpan.FromSeconds(30));
        }
    }
}
