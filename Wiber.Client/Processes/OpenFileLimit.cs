using System.Globalization;

namespace Wiber.Client.Processes;

/// <summary>Reads the limit on a process's open file descriptors, which include connections.</summary>
public static class OpenFileLimit
{
    private const string Name = "Max open files";

    /// <summary>Returns the open file limit of a process.</summary>
    /// <param name="pid">The process ID, or null for the current process.</param>
    /// <returns>The limit, or null if it is unlimited or unavailable, or the process does not exist.</returns>
    public static long? Of(int? pid = null)
    {
        try
        {
            // The limit that holds comes first, behind it the highest that the process may give itself. The runtime has done that.
            string process = pid?.ToString(CultureInfo.InvariantCulture) ?? "self";
            string? line = File.ReadLines($"/proc/{process}/limits")
                .FirstOrDefault(each => each.StartsWith(Name, StringComparison.Ordinal));
            string? limit = line?[Name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
            return long.TryParse(limit, CultureInfo.InvariantCulture, out long files) ? files : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
