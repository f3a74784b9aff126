using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Retention;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Background;

/// <summary>Goal: ages go on over a restart, and a file that is damaged, or of another build, is as none.</summary>
public sealed class EntryAgesFileTests
{
    private static readonly SeenTime[] Seen = [new(1_795_275_777_818_213, 10_000_000), new(1_795_275_777_818_733, 70_000_000)];

    private readonly SimulatedDisk _disk = new();

    [Fact]
    public void A_later_process_knows_how_old_entries_were()
    {
        Assert.Empty(EntryAgesFile.Read(_disk, 0));

        EntryAgesFile.Save(_disk, Seen, nowUs: 71_000_000);

        Assert.Equal(
            [new(Seen[0].TimestampUs, 5 - 61_000_000), new(Seen[1].TimestampUs, 5 - 1_000_000)],
            EntryAgesFile.Read(_disk, nowUs: 5));
        EntryAgesFile.Save(_disk, [], nowUs: 72_000_000);
        Assert.Empty(_disk.List(""));
    }

    [Fact]
    public void Any_changed_byte_makes_it_as_none()
    {
        EntryAgesFile.Save(_disk, Seen, nowUs: 71_000_000);
        using var file = _disk.Open("ages");
        byte[] whole = new byte[file.Length];
        file.Read(whole, 0);
        for (int i = 0; i < whole.Length; i++)
        {
            file.Write([new byte[] { (byte)(whole[i] ^ 1) }], i);
            Assert.Empty(EntryAgesFile.Read(_disk, 0));
            file.Write([new byte[] { whole[i] }], i);
        }

        Assert.Equal(2, EntryAgesFile.Read(_disk, 0).Count);
    }
}
