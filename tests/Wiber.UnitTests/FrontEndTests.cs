using Wiber.Gateway.Hosting;
using Wiber.Node.Raft;
using Wiber.PowerShell;
using Wiber.Tui.CommandLine;

namespace Wiber.UnitTests;

/// <summary>Front ends reach the node only through Wiber.Client (docs/internals/architecture.md).</summary>
public sealed class FrontEndTests
{
    [Theory]
    [InlineData(typeof(WiberCommandLine))]
    [InlineData(typeof(GatewayHost))]
    [InlineData(typeof(ModuleCleanup))]
    public void Front_ends_know_nothing_of_the_node(Type part) =>
        Assert.DoesNotContain(part.Assembly.GetReferencedAssemblies(), name => name.Name == typeof(RaftCore).Assembly.GetName().Name);
}
