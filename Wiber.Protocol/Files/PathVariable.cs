namespace Wiber.Protocol.Files;

/// <summary>Reads an environment variable that names a file.</summary>
internal static class PathVariable
{
    /// <summary>Returns the path, or null if the variable is not set.</summary>
    /// <param name="name">The name of the variable.</param>
    /// <param name="baseDirectory">See <c>BaseDirectory</c>.</param>
    public static string? Read(string name, string? baseDirectory) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } path ? Path.Combine(baseDirectory ?? "", path) : null;
}
