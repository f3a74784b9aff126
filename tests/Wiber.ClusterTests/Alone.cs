namespace Wiber.ClusterTests;

/// <summary>Tests of timing, and tests that use all the CPU time they get. They run after the other classes, one at a time.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}
