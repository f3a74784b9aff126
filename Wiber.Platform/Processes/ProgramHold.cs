namespace Wiber.Platform.Processes;

/// <summary>Keeps the copy from which a node runs from being deleted. The node and its launcher each hold a file in it open.</summary>
internal static class ProgramHold
{
    /// <summary>The last file that is written to a copy.</summary>
    public const string FileName = "in-use";

    /// <summary>Returns null unless the folder is a complete copy.</summary>
    public static FileStream? TryHold(string folder)
    {
        try
        {
            return new FileStream(Path.Combine(folder, FileName), FileMode.Open, FileAccess.Read, FileShare.Read);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
