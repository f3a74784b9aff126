using Wiber.Testing.Networks;

namespace Wiber.ClusterTests;

/// <summary>A test with network namespaces; skipped, with the reason, where there can be none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NetworkFactAttribute : FactAttribute
{
    /// <param name="programs">The names of programs that the test also needs.</param>
    public NetworkFactAttribute(params string[] programs)
    {
        Programs = programs;
        Skip = NodeNetwork.FindObstacle() ?? new ProgramFactAttribute(programs).Skip;
    }

    public IReadOnlyList<string> Programs { get; }
}
