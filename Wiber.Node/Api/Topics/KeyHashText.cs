using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;

namespace Wiber.Node.Api.Topics;

/// <summary>The names of key hashes in the API.</summary>
internal static class KeyHashText
{
    private static readonly string[] Names = ["crc32c", "murmur2", "crc32"];

    public static string Of(KeyHashKind hash) => Names[(int)hash];

    /// <exception cref="ProblemException">The name is unknown.</exception>
    public static KeyHashKind Parse(string name) => Array.IndexOf(Names, name) is >= 0 and var index
        ? (KeyHashKind)index
        : throw new ProblemException(
            TopicProblems.InvalidSettings($"the key hash must be one of {string.Join(", ", Names)}, not \"{name}\""));
}
