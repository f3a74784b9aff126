using Wiber.Testing.Histories;
using Wiber.Testing.Linearizability;

namespace Wiber.UnitTests.Testing;

/// <summary>The search checker judges an operation that follows the creation of a key at offset 0.</summary>
public sealed class KeySpecificationTests
{
    [Theory]
    [InlineData("update", 0L, 1L, true)]
    [InlineData("conflict", -1L, null, true)]
    [InlineData("read", null, 0L, true)]
    [InlineData("lost update", -1L, 1L, false)]
    [InlineData("false conflict", 0L, null, false)]
    [InlineData("stale read", null, -1L, false)]
    [InlineData("read of an unacknowledged value", null, 1L, false)]
    public void Only_compare_and_set_histories_are_linearizable(string name, long? expected, long? offset, bool isLinearizable)
    {
        var checker = new LinearizabilityChecker<KeyOperation, KeyOperation>(new KeySpecification(-1));

        LinearizabilityVerdict verdict = checker.Check([new(1, 2, -1, 0), new(3, 4, expected, offset)]).Verdict;

        Assert.True(verdict == (isLinearizable ? LinearizabilityVerdict.Linearizable : LinearizabilityVerdict.NotLinearizable), name);
    }
}
