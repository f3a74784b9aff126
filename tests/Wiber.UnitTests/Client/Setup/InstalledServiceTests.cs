using System.Runtime.Versioning;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Client.Setup;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Setup;

/// <summary>Goal: the install record is read from the definition of a service, and its program is replaced safely.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class InstalledServiceTests
{
    [Theory]
    [InlineData("/opt/wiber-node", "/etc/wiber/cluster.toml")]
    [InlineData("/o'$/wiber-node", "/a\nb c/$d%i\\x41\"")]
    public void A_unit_records_account_configuration_and_program(string program, string config)
    {
        InstalledService service = SystemdUnit.Read(SystemdUnit.Write([program, "--config", config], isForUser: false), "n1");

        Assert.Equal(("wiber", config, program), (service.Account, service.ConfigPath, service.Program));
    }

    [Fact]
    public void A_Windows_command_line_keeps_its_backslashes() => Assert.Equal(
        [@"C:\Program Files\n.exe", @"D:\", @"\\host\a b\", "--service"],
        CommandWords.SplitWindows(@"""C:\Program Files\n.exe"" D:\ ""\\host\a b\\"" --service"));

    [LinuxFact]
    public void The_services_define_the_default_configuration_unless_they_differ()
    {
        using var system = new FakeSystem();
        SystemdPlace place = system.SystemPlace;
        string? Select() => InstalledService.SelectConfig(place.ReadAll(ServiceManager.Prefix));
        Assert.Null(Select());
        string[] configs = [$"{system.Root}/a.toml", $"{system.Root}/b.toml"];
        Array.ForEach(configs, path => File.WriteAllText(path, ""));

        place.Write("wiber@.service", $"ExecStart=/node --id %i \\\n --config {configs[0]}");
        string links = Directory.CreateDirectory($"{place.Folder}/multi-user.target.wants").FullName;
        File.CreateSymbolicLink($"{links}/wiber@n1.service", $"{place.Folder}/wiber@.service");
        File.CreateSymbolicLink($"{links}/wiber@n3.service", $"{place.Folder}/deleted.service");
        Assert.Equal(configs[0], Select());
        Assert.True(place.Read("wiber@n1")!.IsManual);

        place.Write("wiber@n2.service", $"ExecStart=/node --config {configs[0]}");
        Assert.Equal(configs[0], Select());

        Directory.CreateDirectory($"{place.Folder}/wiber@n2.service.d");
        place.Write("wiber@n2.service.d/override.conf", $"ExecStart=\nExecStart=/node --config {configs[1]}");
        Assert.EndsWith(string.Join(", ", configs), Assert.Throws<ClusterConfigException>(Select).Message, StringComparison.Ordinal);
    }

    [LinuxFact]
    public void The_installed_program_stays_until_its_replacement_is_complete()
    {
        using var system = new FakeSystem();
        string folder = Directory.CreateDirectory($"{system.Root}/installed").FullName;
        Array.ForEach([$"{folder}/node", $"{folder}/unused.so"], path => File.WriteAllText(path, "old"));
        File.WriteAllText($"{system.Root}/node", "new");

        var staged = StagedProgram.Create($"{system.Root}/node", folder);
        Assert.Equal("old", File.ReadAllText($"{folder}/node"));
        staged.Commit();

        Assert.Equal("new", File.ReadAllText(Assert.Single(Directory.GetFiles(folder))));
    }
}
