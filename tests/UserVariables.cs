using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Wiber.Testing;

/// <summary>
/// Keeps a test assembly, and the programs that it starts, away from the user's own cluster. Removes the variables that select a
/// cluster, its settings or its credentials. Those that select programs or tests, such as WIBER_NODE, stay.
/// </summary>
internal static partial class UserVariables
{
    [ModuleInitializer]
    internal static void Remove()
    {
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(name => Removed().IsMatch(name)))
        {
            Environment.SetEnvironmentVariable(name, null);
        }
    }

    [GeneratedRegex("^WIBER_(CONFIG|TOKEN|TOKEN_FILE|CA|PROXY|WEBHOOK|MARKER_DIR|.+__.+)$", RegexOptions.IgnoreCase)]
    private static partial Regex Removed();
}
