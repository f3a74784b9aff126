namespace Wiber.Node.Host;

/// <summary>Writes to standard output or error, which may be redirected to a file on a full disk.</summary>
internal static class StandardStreams
{
    /// <summary>Writes the text, or drops it if the stream fails.</summary>
    public static async Task WriteOrDropAsync(this TextWriter stream, string text)
    {
        try
        {
            await stream.WriteAsync(text);
        }
        catch (IOException)
        {
            // There is nowhere else to report it, and the node must keep running and logging.
        }
    }
}
