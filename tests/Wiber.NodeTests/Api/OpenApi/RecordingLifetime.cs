using System.Collections.Concurrent;
using Wiber.Node.Api.Cluster;

namespace Wiber.NodeTests.Api.OpenApi;

/// <summary>Takes the place of the process for a node that runs inside the test.</summary>
internal sealed class RecordingLifetime : INodeLifetime
{
    public ConcurrentQueue<string> Requests { get; } = new();

    public void Stop() => Requests.Enqueue("stop");

    public void Restart() => Requests.Enqueue("restart");

    public Task ValidateRestartAsync() => Task.CompletedTask;
}
