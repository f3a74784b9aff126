using Wiber.Fixtures;
using Xunit.v3;

[assembly: TestFramework<ClassScheduler>]
[assembly: Parallelization(MaxThreads = -1)]

namespace Wiber.Fixtures;

/// <summary>Tests that change the whole process, or whose subject is a real timeout. They run after all others, one at a time.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
