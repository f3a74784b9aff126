using Wiber.Node.Background;

namespace Wiber.UnitTests.Background;

public sealed class PacedJobTests
{
    [Theory]
    [InlineData(4_999, false, 22)]
    [InlineData(50_000, false, 2)]
    [InlineData(50_000, true, 22)]
    public void A_large_scan_runs_less_often_unless_it_fails(int objects, bool fails, int expectedRuns)
    {
        var scan = new Scan(fails);
        var job = new PacedJob(scan, () => objects);

        for (int round = 0; round < 22; round++)
        {
            Assert.Equal(fails, Record.Exception(() => job.Run(0).ToArray()) is IOException);
        }

        Assert.Equal(expectedRuns, scan.Runs);
    }

    private sealed class Scan(bool fails) : IBackgroundTask
    {
        public string Name => "scan";

        public int Runs { get; private set; }

        public IEnumerable<ProposalBatch> Run(long nowMs)
        {
            Runs++;
            return fails ? throw new IOException() : [];
        }
    }
}
