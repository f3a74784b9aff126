using System.Runtime.CompilerServices;

namespace Wiber.ClusterTests.Deploy;

/// <summary>Locates the files under deploy/.</summary>
internal static class DeployFiles
{
    public static string PathOf(string name) => Path.Combine(Root(), "deploy", name);

    private static string Root([CallerFilePath] string source = "") =>
        Path.Combine(Path.GetDirectoryName(source)!, "..", "..", "..");
}
