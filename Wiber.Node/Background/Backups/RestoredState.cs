using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;

namespace Wiber.Node.Background.Backups;

/// <summary>Splits the state frames of a backup into their files: the state store, the archive's manifest, and the archive files.</summary>
internal sealed class RestoredState : IDisposable
{
    private readonly IDisk _disk;
    private readonly BackupManifest _manifest;
    private readonly string _name;
    private readonly IEnumerator<(string Path, long Bytes)> _files;
    private IDiskFile? _current;
    private long _position;

    /// <param name="disk">The new folder.</param>
    /// <param name="manifest">The manifest of the backup.</param>
    /// <param name="name">The backup's name, for messages.</param>
    public RestoredState(IDisk disk, BackupManifest manifest, string name)
    {
        _disk = disk;
        _manifest = manifest;
        _name = name;
        _files = ListFiles().GetEnumerator();
        disk.CreateFolder(StorageLayout.ArchiveFolder);
    }

    /// <exception cref="BackupException">The backup has more bytes than its files.</exception>
    public void Append(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_current is null)
            {
                _current = _files.MoveNext() && _files.Current.Bytes > 0 ? _disk.Create(_files.Current.Path, 0) : throw Mismatch();
                _position = 0;
            }

            int count = (int)Math.Min(bytes.Length, _files.Current.Bytes - _position);
            _current.Write([bytes[..count]], _position);
            _position += count;
            bytes = bytes[count..];
            if (_position == _files.Current.Bytes)
            {
                _current.Sync();
                _current.Dispose();
                _current = null;
            }
        }
    }

    /// <summary>Checks that every file is complete, and that the archive opens.</summary>
    /// <exception cref="BackupException">It does not.</exception>
    public void Complete()
    {
        if (_current is not null || _files.MoveNext())
        {
            throw Mismatch();
        }

        using ArchiveStore archive = ArchiveStore.Open(_disk);
        if (archive.View.Files.Any(file => file.IsLost) || archive.View.Through.Value > _manifest.LastIndex)
        {
            throw Mismatch();
        }
    }

    public void Dispose()
    {
        _current?.Dispose();
        _files.Dispose();
    }

    /// <summary>Lazy, because the archive's manifest must be on disk before it can list the remaining files.</summary>
    private IEnumerable<(string Path, long Bytes)> ListFiles()
    {
        yield return (StorageLayout.Broker, _manifest.StateBytes - _manifest.ArchiveBytes);
        if (_manifest.ArchiveBytes > 0)
        {
            yield return (ArchiveManifest.Path, ArchiveManifest.MeasureBytes(_manifest.ArchiveFileCount));
            foreach (ListedFile file in ArchiveManifest.Read(_disk).Files)
            {
                yield return (file.Path, file.Bytes);
            }
        }
    }

    private BackupException Mismatch() => new($"{_name} is corrupt: its archive does not match its manifest");
}
