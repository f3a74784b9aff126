using System.Reflection;
using System.Runtime.Loader;

namespace Wiber.PowerShell;

/// <summary>
/// Loads the module's Tomlyn. The default context holds one assembly of a name, so a session could otherwise not use another version.
/// </summary>
internal static class TomlynContext
{
    private static readonly string FilePath = Path.Combine(Path.GetDirectoryName(typeof(TomlynContext).Assembly.Location)!, "Tomlyn.dll");
    private static readonly AssemblyLoadContext Context = new("Wiber");
    private static int _isRegistered;

    /// <summary>Call it before cluster.toml is read. It lasts as long as the process, like the module's assemblies.</summary>
    public static void Register()
    {
        if (Interlocked.Exchange(ref _isRegistered, 1) == 0)
        {
            AssemblyLoadContext.Default.Resolving += (_, name) => Resolve(name);
        }
    }

    private static Assembly? Resolve(AssemblyName name) =>
        name.Name == "Tomlyn" && name.Version == AssemblyName.GetAssemblyName(FilePath).Version ? Context.LoadFromAssemblyPath(FilePath) : null;
}
