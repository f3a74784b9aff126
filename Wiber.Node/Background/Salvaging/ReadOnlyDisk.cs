using Microsoft.Win32.SafeHandles;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Salvaging;

/// <summary>The source of a salvage. It cannot be changed, and an unreadable sector reads as corrupt bytes.</summary>
internal sealed class ReadOnlyDisk(string root) : IDisk
{
    public string Root => root;

    public IReadOnlyList<string> List(string folder) => new DirectoryInfo(Path.Combine(root, folder)) is { Exists: true } found
        ? [.. found.GetFiles().Select(file => file.Name)]
        : [];

    public bool Exists(string path) => File.Exists(Path.Combine(root, path));

    public IDiskFile Open(string path) =>
        new ReadOnlyFile(File.OpenHandle(Path.Combine(root, path), share: FileShare.ReadWrite | FileShare.Delete));

    public void CreateFolder(string path) => throw new NotSupportedException();

    public IDiskFile Create(string path, long bytes) => throw new NotSupportedException();

    public void Rename(string from, string to) => throw new NotSupportedException();

    public void Delete(string path) => throw new NotSupportedException();

    public void SyncFolder(string folder) => throw new NotSupportedException();

    private sealed class ReadOnlyFile(SafeFileHandle handle) : IDiskFile
    {
        private const int SectorBytes = 4096;

        public long Length { get; } = RandomAccess.GetLength(handle);

        public int Read(Span<byte> buffer, long position)
        {
            buffer = buffer[..(int)Math.Clamp(Length - position, 0, buffer.Length)];
            int total = 0;
            for (int read = -1; read != 0 && total < buffer.Length; total += read)
            {
                read = ReadSome(buffer[total..], position + total);
            }

            return total;
        }

        public void Dispose() => handle.Dispose();

        public void Reserve(long position, long bytes) => throw new NotSupportedException();

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position) => throw new NotSupportedException();

        public void Shrink(long bytes) => throw new NotSupportedException();

        public void Sync() => throw new NotSupportedException();

        private int ReadSome(Span<byte> buffer, long position)
        {
            try
            {
                return RandomAccess.Read(handle, buffer, position);
            }
            catch (IOException)
            {
                int restOfSector = SectorBytes - (int)(position % SectorBytes);
                if (buffer.Length > restOfSector)
                {
                    return ReadSome(buffer[..restOfSector], position);
                }

                // Zeros would look like the unused end of a segment.
                buffer.Fill(byte.MaxValue);
                return buffer.Length;
            }
        }
    }
}
