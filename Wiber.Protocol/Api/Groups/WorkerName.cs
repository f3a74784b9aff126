namespace Wiber.Protocol.Api.Groups;

/// <summary>Names the members of groups and queues for display.</summary>
internal static class WorkerName
{
    private const int RandomChars = 32;
    private const int ShownChars = 6;

    /// <summary>
    /// Keeps a name that the user chose. A generated name is replaced by the client's description, which defaults to HOST/PID, or is
    /// shortened if the member has left.
    /// </summary>
    public static string Of(string member, string? client) =>
        member.Length > RandomChars && member[^(RandomChars + 1)] == '-' && member[^RandomChars..].All(char.IsAsciiHexDigitLower)
            ? client ?? member[..^(RandomChars - ShownChars)]
            : member;
}
