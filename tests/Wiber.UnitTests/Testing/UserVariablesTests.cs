namespace Wiber.UnitTests.Testing;

public sealed class UserVariablesTests
{
    /// <summary>tests/jit.runsettings sets these for the test process.</summary>
    [Theory]
    [InlineData("WIBER_CONFIG")]
    [InlineData("WIBER_CLUSTER__NAME")]
    public void Tests_do_not_see_the_cluster_of_the_user(string variable) =>
        Assert.Null(Environment.GetEnvironmentVariable(variable));
}
