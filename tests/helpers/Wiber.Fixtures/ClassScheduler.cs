using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Wiber.Fixtures;

/// <summary>
/// Replaces xUnit's one limit on concurrent test classes by three. A class without an asynchronous test computes, so one runs per core.
/// The others mostly wait for sockets, disks and timers, and would leave the cores idle under that limit.
/// </summary>
public sealed class ClassScheduler : XunitTestFramework
{
    private static readonly SemaphoreSlim Computing = new(Math.Min(Environment.ProcessorCount, 16));

    // Such a class uses about a third of a core. More of them would only delay each other's timers.
    private static readonly SemaphoreSlim Waiting = new(Math.Min(2 * Environment.ProcessorCount, 16));

    private static readonly SemaphoreSlim Sleeping = new(2);

    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) => new Executor(new XunitTestAssembly(assembly, configFilePath: null));

    private sealed class Executor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override async ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions,
            CancellationToken cancellationToken) =>
            await new Runner().Run(TestAssembly, testCases, new WineGaps(executionMessageSink), executionOptions, cancellationToken);
    }

    private sealed class Runner : XunitTestAssemblyRunner
    {
        protected override async ValueTask<RunSummary> RunTestCollection(
            XunitTestAssemblyRunnerContext context, IXunitTestCollection testCollection, IReadOnlyCollection<IXunitTestCase> testCases)
        {
            SemaphoreSlim slots = testCases.First().TestClass.Class.IsDefined(typeof(SleepsAttribute)) ? Sleeping
                : testCases.All(test => test.TestMethod.ReturnType == typeof(void)) ? Computing
                : Waiting;
            await slots.WaitAsync();
            try
            {
                SynchronizationContext.SetSynchronizationContext(WineGaps.Threads ?? SynchronizationContext.Current);
                return await base.RunTestCollection(context, testCollection, testCases);
            }
            finally
            {
                slots.Release();
            }
        }
    }
}

/// <summary>A class that spends most of its time on real timeouts. It would keep the classes that have work from starting.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class SleepsAttribute : Attribute;
