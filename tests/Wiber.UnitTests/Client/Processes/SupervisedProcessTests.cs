using System.Diagnostics;
using System.Globalization;
using Wiber.Admin.Processes;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>The supervision that programs, isolated scripts and worker services share.</summary>
public sealed class SupervisedProcessTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [LinuxFact]
    public async Task A_process_that_exits_by_itself_is_not_stopped()
    {
        using SupervisedProcess process = Start("cat; exit 7");

        Assert.True(await process.WaitOrStopAsync(() => throw new InvalidOperationException("stopped"), default));
        Assert.Equal(7, await process.Exit);
    }

    [LinuxFact]
    public async Task A_stop_notifies_the_process_and_ends_its_descendants()
    {
        using SupervisedProcess process = Start("trap 'exit 3' TERM; sleep 600 & echo $! >&2; wait");
        int child = await ReadIdAsync(process);

        Assert.False(await process.WaitOrStopAsync(() => Minute, new CancellationToken(canceled: true)));

        Assert.Equal(3, await process.Exit);
        Assert.True(await Poll.UntilAsync(() => ProcessIdentity.StartToken(child) is null, Minute, default));
    }

    [LinuxFact]
    public async Task A_descendant_whose_parent_has_exited_is_found_by_its_tag()
    {
        using SupervisedProcess process = Start("sleep 600 & echo $! >&2");
        int orphan = await ReadIdAsync(process);
        await process.Exit;

        await process.StopAsync(() => TimeSpan.Zero);
        Assert.NotNull(ProcessIdentity.StartToken(orphan));

        await process.KillOrphansAsync();
        Assert.True(await Poll.UntilAsync(() => ProcessIdentity.StartToken(orphan) is null, Minute, default));
    }

    private static SupervisedProcess Start(string script) =>
        SupervisedProcess.Start(new ProcessStartInfo("sh", ["-c", script]) { RedirectStandardInput = true });

    private static async Task<int> ReadIdAsync(SupervisedProcess process) =>
        int.Parse((await process.Error.ReadLineAsync())!, CultureInfo.InvariantCulture);
}
