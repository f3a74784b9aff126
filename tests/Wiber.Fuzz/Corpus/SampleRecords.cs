using System.Buffers.Binary;
using Wiber.Protocol.Messages;

namespace Wiber.Fuzz.Corpus;

/// <summary>
/// Record batches of Kafka's producers. All hold the same three records, packed in every way in which clients do it. They were
/// made by kafka-python 2.0.2 and the libraries in C that it uses.
/// </summary>
internal static class SampleRecords
{
    private const int LengthOffset = 8;
    private const int ChecksumOffset = 17;
    private const int ChecksumEnd = 21;

    public static IReadOnlyDictionary<string, byte[]> Batches { get; } = new Dictionary<string, byte[]>
    {
        ["Plain"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAACaAAAAAALDXKq3AAAAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAA7IBAAAAAmuQAWhlbGxvIGhl" +
            "bGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIGhlbGxvIAYCaAIxAmgBAAAMAAoC" +
            "AQEADAAFBAAAAA=="),
        ["Gzip"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAABrAAAAAAIcBOI0AAEAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAAx+LCACghCxrAv/bxMjAwMCU" +
            "PYExIzUnJ1+BcpKNKYPJkCkDaCwPAxcTIyOQYmUB2gEA3U5pNGkAAAA="),
        ["GzipMembers"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAACJAAAAAAKOnYBuAAEAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAAx+LCAAAAAAAAv/bxMjAwMCU" +
            "PYExIzUnJ18BjQQAXcOdqR4AAAAfiwgAAAAAAAL/y8lXyEjNySGFZGPKYDJkymBkYOBh4GJiZARSrCwMDAwAVNrv8EsAAAA="),
        ["SnappyFrame"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAAB0AAAAAAINca2AAAIAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAA4JTTkFQUFkAAAAAAQAAAAEA" +
            "AAAvaTiyAQAAAAJrkAFoZWxsbyDuBgAJBlwGAmgCMQJoAQAADAAKAgEBAAwABQQAAAA="),
        ["SnappyBlocks"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAACVAAAAAAJtB6ZaAAIAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAA4JTTkFQUFkAAAAAAQAAAAEA" +
            "AAAUIDiyAQAAAAJrkAFoZWxsbyBCBgAAAAALIBQgaGVsbG9mBgAAAAAaIBRlbGxvIGgdBjgGAmgCMQJoAQAADAAKAgEAAAALCSABAAwA" +
            "BQQAAAA="),
        ["SnappyBare"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAABgAAAAAALF0P7GAAIAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAA2k4sgEAAAACa5ABaGVsbG8g" +
            "7gYACQZcBgJoAjECaAEAAAwACgIBAQAMAAUEAAAA"),
        ["Lz4"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAAB2AAAAAAKEXTYxAAMAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAAwQiTRhoQGkAAAAAAAAAJC4A" +
            "AAD/ALIBAAAAAmuQAWhlbGxvIAYAL/AJBgJoAjECaAEAAAwACgIBAQAMAAUEAAAAAAAAAA=="),
        ["Lz4Linked"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAACVAAAAAAKgry7TAAMAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAAwQiTRhUQK4aAAAA/wCyAQAA" +
            "AAJrkAFoZWxsbyAGAAFQbGxvIGgyTRrKCgAAAA8eABBQaGVsbG85CSPnGQAAgCAGAmgCMQJoAQAADAAKAgEBAAwABQQAAACoJDXjAAAA" +
            "ANHYlwk="),
        ["Zstd"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAABoAAAAAAITLDz2AAQAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAAyi1L/0gaXUBAHQCsgEAAAAC" +
            "a5ABaGVsbG8gBgJoAjECaAEAAAwACgIBAQAMAAUEAAAAAQCPVOo="),
        ["ZstdStream"] = Convert.FromBase64String(
            "AAAAAAAAAAAAAABoAAAAAAK7HPXqAAQAAAACAAABi8/laAAAAAGLz+VoBQAAAAAAAAAHAAIAAAAFAAAAAyi1L/0AWHUBAHQCsgEAAAAC" +
            "a5ABaGVsbG8gBgJoAjECaAEAAAwACgIBAQAMAAUEAAAAAQCPVOo="),
    };

    /// <summary>Makes length and checksum of a batch right.</summary>
    public static void Seal(byte[] batch)
    {
        if (batch.Length >= ChecksumEnd)
        {
            BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(LengthOffset), batch.Length - LengthOffset - sizeof(int));
            BinaryPrimitives.WriteUInt32BigEndian(batch.AsSpan(ChecksumOffset), Crc32C.Compute(batch.AsSpan(ChecksumEnd)));
        }
    }
}
