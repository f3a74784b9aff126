using Wiber.Fixtures.Released;

namespace Wiber.UnitTests.Released;

public sealed class UpgradeStepsTests
{
    private static readonly UpgradeSteps Steps = new("""
        ## Unreleased

        - A headline about `--headline`.

        ### Before you upgrade

        - Write `--max-running` instead of `wiber groups limit`, and omit `-Depth` and --bare.
        - `Instant` is internal.

        ### Fixed

        - A fault of `--fixed`.

        ## 0.1.0

        ### Before you upgrade

        - Omit `--old`.
        """);

    [Theory]
    [InlineData("Send-WiberMessage -Depth")]
    [InlineData("Send-WiberMessage [2] -Depth")]
    [InlineData("groups limit", "groups limit <0>", "groups limit --none")]
    [InlineData("Wiber.Client.Text.Instant", "Wiber.Client.Text.Instant.TryParse")]
    public void A_removal_that_an_upgrade_step_names_is_accepted(params string[] removed) => Assert.Empty(Steps.FindUnnamed(removed));

    [Theory]
    [InlineData("send --headline")]
    [InlineData("send --bare")]
    [InlineData("send --fixed")]
    [InlineData("send --old")]
    [InlineData("send --max")]
    [InlineData("groups limit --none")]
    [InlineData("Wiber.Client.Text.Instant.TryParse")]
    public void Any_other_removal_is_reported(string removed) => Assert.Equal([removed], Steps.FindUnnamed([removed]));

    [Theory]
    [InlineData("*REMOVED*static Wiber.Client.Text.Instant.TryParse(string! text) -> bool", "Wiber.Client.Text.Instant.TryParse")]
    [InlineData("*REMOVED*Wiber.Client.Hosting.ITopic<T>.Name.get -> string!", "Wiber.Client.Hosting.ITopic.Name")]
    public void A_member_is_named_without_its_signature(string line, string name) => Assert.Equal(name, UpgradeSteps.NameOfMember(line));
}
