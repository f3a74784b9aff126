using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Wiber.GuestTests;

/// <summary>A virtual machine without a network device. It runs Bash scripts as the user admin, who may use sudo.</summary>
internal sealed class Guest(string image, string disk, TestDrive drive, ITestOutputHelper output) : IAsyncDisposable
{
    private const string ExitPrefix = "@exit ";

    // Only ends a script that hangs. Other deadlines use the guest's clock, which slows down on a busy machine.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    private Process? _emulator;

    public string Disk => disk;

    public TestDrive Drive => drive;

    private Process Emulator => _emulator ?? throw new InvalidOperationException("The guest is not running.");

    /// <summary>Quotes text as one word on one line.</summary>
    public static string Quote(string text) =>
        $"$'{new StringBuilder(text).Replace(@"\", @"\\").Replace("'", @"\'").Replace("\n", @"\n")}'";

    public async Task BootAsync()
    {
        string[] arguments = [image, disk, drive.Path];
        Log($"== {LocalMachine.InSuite("Image/boot")} {string.Join(' ', arguments)}");
        _emulator = Process.Start(new ProcessStartInfo(LocalMachine.InSuite("Image/boot"), arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });
        await ReadUntilAsync(IsExit);
    }

    /// <summary>Runs a script, requires that every command succeeds, and returns its trimmed output and errors.</summary>
    public async Task<string> RunAsync(string script)
    {
        (int exitCode, string text) = await TryAsync(script);
        Assert.True(exitCode == 0, $"exit code {exitCode}: {script}\n{text}");
        return text;
    }

    public async Task<(int ExitCode, string Text)> TryAsync(string script)
    {
        await SendAsync(script);
        List<string> lines = await ReadUntilAsync(IsExit);
        return (int.Parse(lines[^1][ExitPrefix.Length..], CultureInfo.InvariantCulture), string.Join('\n', lines[..^1]).Trim());
    }

    /// <summary>Repeats a script until it succeeds.</summary>
    public Task<string> EventuallyAsync(string script) => RunAsync($"eventually {Quote(script)}");

    /// <summary>Cuts the power when a script prints a matching line, and returns all of its lines.</summary>
    public async Task<string[]> CutPowerDuringAsync(string script, Func<string, bool> isLast)
    {
        await SendAsync(script);
        List<string> lines = await ReadUntilAsync(line => IsExit(line) || isLast(line));
        Assert.False(IsExit(lines[^1]), $"the script ended before the power cut: {script}");
        Emulator.Kill();
        string rest = await Emulator.StandardOutput.ReadToEndAsync();
        Log(rest);
        await CutPowerAsync();
        return [.. lines, .. rest.Split('\n')];
    }

    /// <summary>Kills the emulator, so that the guest loses its page cache.</summary>
    public async Task CutPowerAsync()
    {
        using Process? emulator = _emulator;
        _emulator = null;
        if (emulator is not null)
        {
            emulator.Kill();
            await emulator.WaitForExitAsync();
        }
    }

    public async Task RebootAsync()
    {
        // The emulator exits instead of resetting the guest.
        await SendAsync("sudo systemctl start --no-block reboot.target");
        await Emulator.WaitForExitAsync().WaitAsync(Timeout);
        Emulator.Dispose();
        await BootAsync();
    }

    public async ValueTask DisposeAsync() => await CutPowerAsync();

    private static bool IsExit(string line) => line.StartsWith(ExitPrefix, StringComparison.Ordinal);

    private void Log(string line)
    {
        output.WriteLine(line);

        // The test runner shows the output only when the test has ended.
        File.AppendAllLines($"{disk}.transcript", [line]);
    }

    private Task SendAsync(string script)
    {
        Log($"[{Emulator.TotalProcessorTime.TotalSeconds:0} CPU s] $ {script}");
        return Emulator.StandardInput.WriteLineAsync($"eval {Quote(script)}");
    }

    private async Task<List<string>> ReadUntilAsync(Func<string, bool> isLast)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        List<string> lines = [];
        while (await Emulator.StandardOutput.ReadLineAsync(deadline.Token) is { } line)
        {
            lines.Add(line);
            if (line is not ("" or $"{ExitPrefix}0"))
            {
                Log(line);
            }

            if (isLast(line))
            {
                return lines;
            }
        }

        throw new IOException($"The guest stopped; see {disk}.log. {await Emulator.StandardError.ReadToEndAsync(deadline.Token)}");
    }
}
