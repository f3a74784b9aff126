using Wiber.Testing.Transfers;

namespace Wiber.UnitTests.Testing;

/// <summary>Goal: the checker of the transfers trial finds each anomaly. Method: histories of one transfer.</summary>
public sealed class TransferCheckerTests
{
    [Theory]
    [InlineData(TransferOutcome.Committed, 1, 2, null)]
    [InlineData(TransferOutcome.Unknown, 1, 2, null)]
    [InlineData(TransferOutcome.Unknown, 0, 0, null)]
    [InlineData(TransferOutcome.Aborted, 1, 2, "aborted read")]
    [InlineData(TransferOutcome.Committed, 0, 0, "lost commit")]
    [InlineData(TransferOutcome.Unknown, 1, 1, "torn transaction")]
    [InlineData(TransferOutcome.Committed, 0, 2, "offsets and messages differ")]
    [InlineData(TransferOutcome.Unknown, 1, 0, "offsets and messages differ")]
    public void It_reports_exactly_the_anomaly(TransferOutcome outcome, long offset, int entries, string? anomaly)
    {
        LedgerEntry[] ledger = [new(7, 0, 0, -5), LedgerEntry.Parse("7 0 0 5")];

        IEnumerable<string> found =
            TransferChecker.Check(new Dictionary<long, TransferOutcome> { [7] = outcome }, [offset], ledger[..entries]);

        Assert.Equal(anomaly, found.SingleOrDefault()?.Split(':')[0]);
    }
}
