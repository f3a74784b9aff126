using System.Text.RegularExpressions;
using Mono.Cecil;
using Mono.Cecil.Cil;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

namespace Wiber.UnitTests.Clock;

/// <summary>
/// Code that has an injected <see cref="TimeProvider"/> uses no other clock. BannedApiAnalyzers cannot check this, because it
/// applies one list to a whole project.
/// </summary>
public sealed partial class InjectedClockTests
{
    [Theory]
    [InlineData(typeof(LinkedTimeout), "Clocks.cs: CancelAfter, Clocks.cs: get_TickCount64")]
    [InlineData(typeof(WiberClient), "")]
    [InlineData(typeof(TopicReader), "")]
    [InlineData(typeof(RaftCore), "PeerNetwork.cs: Sleep")]
    public void Only_the_listed_calls_bypass_the_injected_clock(Type inAssembly, string allowed)
    {
        using var module = ModuleDefinition.ReadModule(inAssembly.Assembly.Location, new ReaderParameters { ReadSymbols = true });

        IEnumerable<string> found = module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody).SelectMany(Find);

        Assert.Equal(allowed, string.Join(", ", found.Order(StringComparer.Ordinal)));
    }

    private static IEnumerable<string> Find(MethodDefinition method) =>
        from instruction in method.Body.Instructions
        let called = instruction.Operand as MethodReference
        where called is not null && DirectClock().IsMatch($"{called.DeclaringType.Name}.{called.Name}({ListParameters(called)})")
        let file = FindFile(method, instruction)
        where HasInjectedClock().IsMatch(file)
        select $"{Path.GetFileName(file)}: {called.Name}";

    private static string ListParameters(MethodReference method) =>
        string.Join(',', method.Parameters.Select(parameter => parameter.ParameterType.Name));

    private static string FindFile(MethodDefinition method, Instruction instruction) => method.DebugInformation.SequencePoints
        .LastOrDefault(point => point.Offset <= instruction.Offset)?.Document.Url.Replace('\\', '/') ?? "";

    [GeneratedRegex(
        """
        /Wiber\.Client/(Transport/ | Consuming/ | Reading/ | WiberClient\.(Jobs|Read|Requests)\.cs)
        | /Wiber\.Protocol/Transport/
        | /extensions/Admin/(Queues/Queue | Reading/)
        | /Wiber\.Node/Peers/(ControlStream | Peer(Endpoint|Link|Liveness|Network|Stream|StreamContent))\.cs
        | /Wiber\.Node/Api/(Connections/(ProgressTimeout|RequestReader) | Json/PackedBody)\.cs
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex HasInjectedClock();

    [GeneratedRegex(
        """
        ^(Stopwatch\. | Timer\. | Thread\.Sleep | Environment\.get_TickCount | DateTime(Offset)?\.get_(Utc)?Now)
        | ^(PeriodicTimer\.\.ctor | CancellationTokenSource\.(\.ctor|CancelAfter) | Task(`1)?\.(Delay|Wait|WaitAsync)
            | SemaphoreSlim\.WaitAsync(?!\(Int32,)) \((Int32|TimeSpan)(,CancellationToken)?\)
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex DirectClock();
}
