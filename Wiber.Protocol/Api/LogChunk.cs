namespace Wiber.Protocol.Api;

/// <summary>Represents consecutive lines of a node's log.</summary>
internal sealed record LogChunk
{
    /// <summary>Gets the lines as they are in the file, without line breaks.</summary>
    public required IReadOnlyList<string> Lines { get; init; }

    /// <summary>Gets the opaque position after these lines. It stays valid across log rotation and restarts.</summary>
    public required string Cursor { get; init; }
}
