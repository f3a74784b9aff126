using Wiber.Protocol.Files;

namespace Wiber.Platform.Logs;

/// <summary>Appends to a log file, and renames a full one to <c>NAME.1</c>, <c>NAME.2</c> and so on. Not thread-safe.</summary>
/// <param name="path">The current file.</param>
/// <param name="bytesMax">The size at which a file is full.</param>
/// <param name="filesMax">The number of files, including the current one.</param>
internal sealed class RotatingFile(string path, long bytesMax, int filesMax) : IDisposable
{
    private FileStream? _file;

    /// <summary>A rotation replaces and opens files by name, so the folder must still be the caller's.</summary>
    public Func<bool> MayRotate { get; set; } = () => true;

    /// <summary>Called after another program has rotated the file, and probably the other logs in its folder.</summary>
    public Action? OnReopened { get; set; }

    /// <summary>Writes all of the lines, or none.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to write the file.</exception>
    public void Append(ReadOnlySpan<byte> lines)
    {
        // Another program, such as logrotate, can rename, delete, replace or truncate the open file.
        var current = new FileInfo(path);
        if (_file is not null && (!current.Exists || current.Length != _file.Position) && MayRotate())
        {
            Dispose();
            Directory.CreateDirectory(current.DirectoryName!);
            OnReopened?.Invoke();
        }

        if (current.Exists && current.Length > bytesMax && MayRotate())
        {
            Dispose();
            Rotate();
        }

        // A buffer would keep what could not be written.
        _file ??= new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        long length = _file.Length;
        try
        {
            _file.Write(lines);
        }
        catch (IOException)
        {
            _file.SetLength(length);
            throw;
        }
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    private void Rotate()
    {
        for (int number = filesMax - 1; number >= 1; number--)
        {
            string older = number == 1 ? path : $"{path}.{number - 1}";
            if (File.Exists(older))
            {
                SharedFile.Move(older, $"{path}.{number}", overwrite: true);
            }
        }
    }
}
