using System.Formats.Tar;
using System.IO.Compression;
using System.Text;

namespace Wiber.GuestTests;

/// <summary>The read-only drive that a guest mounts at /opt/test, with the programs under test and the scripts of Tools.</summary>
/// <param name="Path">The drive's file.</param>
/// <param name="Version">The version of the programs.</param>
/// <param name="NextVersion">The version of a second server archive, for upgrades.</param>
internal sealed record TestDrive(string Path, string Version, string NextVersion)
{
    private static readonly string[] ContainerSources =
        ["deploy/compose.yaml", "deploy/Containerfile", ".dockerignore", "LICENSE", "THIRD-PARTY-NOTICES.txt"];

    public static async Task<TestDrive> CreateAsync(string folder)
    {
        string programs = Environment.GetEnvironmentVariable("WIBER_PROGRAMS") ?? LocalMachine.InRepo("out/programs/linux-x64");
        Assert.True(File.Exists($"{programs}/wiber-node"), $"{programs} has no wiber-node; pack the programs, or set WIBER_PROGRAMS");
        string version = await LocalMachine.RunAsync($"{programs}/wiber-node", "--version");
        var drive = new TestDrive($"{folder}/test-drive", version, $"9{version[1..]}");

        string files = $"{folder}/files";
        Directory.CreateDirectory($"{files}/source/deploy");
        Array.ForEach(ContainerSources, name => File.Copy(LocalMachine.InRepo(name), $"{files}/source/{name}"));
        await LocalMachine.RunAsync("cp", "-rL", programs, $"{files}/programs");
        await LocalMachine.RunAsync("cp", "-r", LocalMachine.InSuite("Tools"), $"{files}/tools");
        await AddPowerShellAsync(files);
        drive.WriteArchive(files, drive.Version);
        drive.WriteArchive(files, drive.NextVersion);
        await LocalMachine.RunAsync("chmod", "-R", "a+rX", files);
        await LocalMachine.RunAsync("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", "-d", files, drive.Path, "1G");
        Directory.Delete(files, recursive: true);
        return drive;
    }

    /// <summary>Adds a self-contained PowerShell and the module, if they exist. Only <see cref="WorkerTests"/> needs them.</summary>
    private static async Task AddPowerShellAsync(string files)
    {
        string pwsh = Environment.GetEnvironmentVariable("WIBER_PWSH") ?? LocalMachine.InRepo("out/tools/powershell/bin/pwsh");
        string module = Environment.GetEnvironmentVariable("WIBER_MODULE") ?? LocalMachine.InRepo("out/packages/cmdlets/Wiber");
        if (File.Exists(pwsh) && Directory.Exists(module))
        {
            await LocalMachine.RunAsync("cp", "-r", await LocalMachine.RunAsync(pwsh, "-NoProfile", "-Command", "$PSHOME"), $"{files}/powershell");
            Directory.CreateDirectory($"{files}/modules");
            await LocalMachine.RunAsync("cp", "-r", module, $"{files}/modules/Wiber");
        }
    }

    /// <summary>Has the layout of the server archive of deploy/packages.proj, but no compression, which is slow under emulation.</summary>
    private void WriteArchive(string files, string version)
    {
        string name = $"wiber-{version}-linux-x64";
        using var archive = new TarWriter(new GZipStream(File.Create($"{files}/{name}.tar.gz"), CompressionLevel.NoCompression));
        foreach (FileInfo file in new DirectoryInfo($"{files}/programs").GetFiles())
        {
            // The version is a string in a program's embedded runtime configuration. Replacing it saves a second native build.
            string content = Encoding.Latin1.GetString(File.ReadAllBytes(file.FullName))
                .Replace($"{Version}\0", $"{version}\0", StringComparison.Ordinal);
            archive.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, $"{name}/{file.Name}")
            {
                Mode = file.UnixFileMode,
                DataStream = new MemoryStream(Encoding.Latin1.GetBytes(content)),
            });
        }
    }
}
