using System.Runtime.Versioning;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.Fixtures.Client.Setup;

/// <summary>
/// A root directory for system services. Scripts that log their arguments replace systemctl, useradd, id and chown, so no test
/// changes this machine.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal sealed class FakeSystem : IDisposable
{
    /// <param name="prefix">The beginning of the directory's name.</param>
    public FakeSystem(string prefix = "wiber-root-")
    {
        Root = Directory.CreateTempSubdirectory(prefix).FullName;
        Directory.CreateDirectory(Tools);
        WriteTool("systemctl", "case \"$*\" in *is-active*) echo active;; esac");
        WriteTool("useradd", "touch \"$0.done\"");
        WriteTool("id", "[ -e \"${0%id}useradd.done\" ] || exit 1; [ \"$1\" = -u ] && echo 991 || echo 992");
        WriteTool("chown", "");
        WriteTool("wiber-node", "echo 1.2.3");
    }

    public string Root { get; }

    public SystemdPlace SystemPlace => SystemdPlace.OfSystem(Root) with { Tools = Tools };

    public SystemdPlace UserPlace => new(Path.Combine(Root, "units"), Path.Combine(Root, "programs"), IsForUser: true) { Tools = Tools };

    private string Tools => Path.Combine(Root, "tools");

    /// <summary>The arguments of each call of a tool.</summary>
    public string[] CallsOf(string tool) => File.ReadAllLines(Path.Combine(Tools, $"{tool}.log"));

    /// <summary>Installs a script as the node. With the real program, an installation copies the tests' whole output folder.</summary>
    public SystemdServices OpenServices(ClusterConfig config, bool isForUser) =>
        new(config, isForUser ? UserPlace : SystemPlace) { Program = Path.Combine(Tools, "wiber-node") };

    public void Dispose() => Directory.Delete(Root, recursive: true);

    public void WriteTool(string name, string body) => ShellScript.Write(Path.Combine(Tools, name), $"echo \"$@\" >> \"$0.log\"\n{body}");
}

/// <summary>A test that needs root on Linux.</summary>
internal sealed class RootFactAttribute : FactAttribute
{
    public RootFactAttribute() => Skip = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess ? null : "needs root on Linux";
}
