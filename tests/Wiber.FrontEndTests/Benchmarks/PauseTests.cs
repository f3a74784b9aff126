using System.Diagnostics;
using Wiber.Benchmarks.Pauses;

namespace Wiber.FrontEndTests.Benchmarks;

/// <summary>Goal: the table of pauses hides no gap, including those at the start and the end of a fault.</summary>
public sealed class PauseTests
{
    [Theory]
    [InlineData("6.00", 1, 11, 17, 19)]
    [InlineData("7.00", 17, 18)]
    [InlineData("> 8.00", 12, 40)]
    [InlineData("> 10.0")]
    public void The_longest_gap_during_the_fault_is_reported(string expected, params int[] seconds)
    {
        long second = Stopwatch.Frequency;

        Assert.Equal(expected, $"{Pause.FindLongest(seconds.Select(each => each * second), 10 * second, 20 * second)}");
    }
}
