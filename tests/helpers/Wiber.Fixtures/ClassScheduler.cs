using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: TestFramework("Wiber.UnitTests.ClassScheduler", "Wiber.UnitTests")]
[assembly: CollectionBehavior(MaxParallelThreads = -1)]

namespace Wiber.Fixtures;

/// <summary>
/// Replaces xUnit's one limit on concurrent test classes by three. A class without an asynchronous test computes, so one runs per core.
/// The others mostly wait for sockets, disks and timers, and would leave the cores idle under that limit.
/// </summary>
public sealed class ClassScheduler(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    private static readonly SemaphoreSlim Computing = new(Math.Min(Environment.ProcessorCount, 16));

    // Such a class uses about a third of a core. More of them would only delay each other's timers.
    private static readonly SemaphoreSlim Waiting = new(Math.Min(2 * Environment.ProcessorCount, 16));

    private static readonly SemaphoreSlim Sleeping = new(2);

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            using var runner = new Runner(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    private sealed class Runner(
        ITestAssembly assembly, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageSink results, ITestFrameworkExecutionOptions options)
        : XunitTestAssemblyRunner(assembly, cases, diagnostics, results, options)
    {
        protected override async Task<RunSummary> RunTestCollectionAsync(
            IMessageBus messageBus, ITestCollection testCollection, IEnumerable<IXunitTestCase> testCases, CancellationTokenSource cancellationTokenSource)
        {
            IXunitTestCase[] tests = [.. testCases];
            SemaphoreSlim slots = tests[0].TestMethod.TestClass.Class.ToRuntimeType().IsDefined(typeof(SleepsAttribute)) ? Sleeping
                : tests.All(test => test.Method.ReturnType.ToRuntimeType() == typeof(void)) ? Computing
                : Waiting;
            await slots.WaitAsync();
            try
            {
                using var bus = new WineGaps(messageBus);
                SynchronizationContext.SetSynchronizationContext(WineGaps.Threads ?? SynchronizationContext.Current);
                return await base.RunTestCollectionAsync(bus, testCollection, tests, cancellationTokenSource);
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
