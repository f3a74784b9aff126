using Wiber.Client.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>The setup time is added to the timeout of a liveness check, so it must follow a slow network but not a past pause.</summary>
public sealed class NodeContactTests
{
    [Theory]
    [InlineData(0, new int[0])]
    [InlineData(1_500, new[] { 1_500 })]
    [InlineData(20, new[] { 20, 4_000, 3_000 })]
    [InlineData(1_500, new[] { 20, 1_600, 1_500, 1_700, 1_600 })]
    public void The_setup_time_is_the_shortest_of_the_last_four(int expectedMs, int[] setupsMs)
    {
        var contact = new NodeContact(TimeProvider.System);

        Array.ForEach(setupsMs, ms => contact.NoteSetup(TimeSpan.FromMilliseconds(ms)));

        Assert.Equal(TimeSpan.FromMilliseconds(expectedMs), contact.SetupTime);
    }
}
