using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.FrontEndTests.Module;

/// <summary>These tests load PowerShell's reference assembly, which is an engine without any private member.</summary>
public sealed class EngineInternalsTests
{
    [Fact]
    public void Every_feature_is_rejected_on_an_engine_without_its_members() => Assert.All(Enum.GetValues<EngineFeatures>(), feature =>
    {
        Failure failure = Assert.Throws<CommandException>(() => EngineInternals.Require(feature)).Failure;
        Assert.Equal(("UnsupportedPowerShell", true), (failure.Id, failure.EndsPipeline));
    });
}
