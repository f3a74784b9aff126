using System.Globalization;
using System.Text;

namespace Wiber.Node.Storage;

/// <summary>
/// A disk that rejects every operation by name once its path leads to another folder, as it does after a late mount. Repairs would
/// otherwise take that folder's files for corrupt ones. Open files stay usable, because they are in the claimed folder. Thread-safe.
/// </summary>
internal sealed class OwnedDisk : IDisk, IDisposable
{
    private const string SubfolderMarker = "." + StorageLayout.Owner;
    private const int ReadBytesMax = 1024;

    /// <summary>These can be mount points of their own, and their files do not name a node.</summary>
    private static readonly string[] MarkedSubfolders = [StorageLayout.LogFolder, StorageLayout.ArchiveFolder];

    private readonly IDisk _disk;
    private readonly byte[] _token;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, IDiskFile> _markers = [];
    private byte[]? _identity;
    private string? _mismatch;

    private OwnedDisk(IDisk disk, ulong token)
    {
        _disk = disk;
        _token = Encoding.ASCII.GetBytes(token.ToString("x16", CultureInfo.InvariantCulture) + "\n");
    }

    public string Root => _disk.Root;

    /// <summary>Marks the folder with a token that no other process has used. The caller must hold the folder's lock.</summary>
    public static OwnedDisk Claim(IDisk disk, ulong token)
    {
        var owned = new OwnedDisk(disk, token);
        owned._identity = owned.ReadNewIdentity();
        owned.Mark("");
        return owned;
    }

    /// <exception cref="ForeignFolderException">The path leads to another folder, or has done so before.</exception>
    /// <exception cref="FileAccessException">A marker cannot be read now.</exception>
    public void Verify() => Verify(MarkedSubfolders);

    /// <summary>Whether <see cref="Verify()"/> succeeds, for optional writes that bypass this class.</summary>
    public bool TryVerify()
    {
        try
        {
            Verify();
            return true;
        }
        catch (StorageException)
        {
            return false;
        }
    }

    /// <summary>Omits the marker, so that a caller that moves all files leaves it in place.</summary>
    public IReadOnlyList<string> List(string folder)
    {
        Verify(folder);
        return [.. _disk.List(folder).Where(name => name is not (StorageLayout.Owner or SubfolderMarker))];
    }

    public bool Exists(string path)
    {
        Verify(StorageLayout.FolderOf(path));
        return _disk.Exists(path);
    }

    public void CreateFolder(string path)
    {
        lock (_gate)
        {
            Verify(path);
            _disk.CreateFolder(path);
            if (MarkedSubfolders.Contains(path) && !_markers.ContainsKey(path))
            {
                Mark(path);
            }
        }
    }

    public IDiskFile Create(string path, long bytes)
    {
        Verify(StorageLayout.FolderOf(path));
        return _disk.Create(path, bytes);
    }

    public IDiskFile Open(string path)
    {
        Verify(StorageLayout.FolderOf(path));
        return _disk.Open(path);
    }

    public void Rename(string from, string to)
    {
        Verify(StorageLayout.FolderOf(from), StorageLayout.FolderOf(to));
        if (to != StorageLayout.Identity)
        {
            _disk.Rename(from, to);
            return;
        }

        lock (_gate)
        {
            _disk.Rename(from, to);
            _identity = null;
            _identity = ReadNewIdentity();
        }
    }

    public void Delete(string path)
    {
        Verify(StorageLayout.FolderOf(path));
        _disk.Delete(path);
    }

    public void DeleteWithoutWaiting(string path)
    {
        Verify(StorageLayout.FolderOf(path));
        _disk.DeleteWithoutWaiting(path);
    }

    public void SyncFolder(string folder)
    {
        try
        {
            Verify(folder);
        }
        catch (FileAccessException)
        {
            // A sync harms no folder, and the caller would conclude from this exception that its rename had no effect.
        }

        _disk.SyncFolder(folder);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (IDiskFile marker in _markers.Values)
            {
                marker.Dispose();
            }
        }
    }

    private static string MarkerOf(string folder) => folder.Length == 0 ? StorageLayout.Owner : $"{folder}/{SubfolderMarker}";

    private void Verify(params ReadOnlySpan<string> folders)
    {
        lock (_gate)
        {
            try
            {
                _mismatch ??= FindMismatch(folders);
            }
            catch (StorageException exception)
            {
                // Without the inner exception, which callers would take for corruption.
                throw new FileAccessException($"cannot verify that {Root} is still the node's data folder: {exception.Message}");
            }

            if (_mismatch is not null)
            {
                throw new ForeignFolderException(
                    $"{Root} is no longer the data folder that the node started with: {_mismatch}. The folder was deleted, moved or "
                    + "replaced, or a disk was mounted or unmounted. The node leaves the files unchanged; put the right folder in "
                    + "place, then start the node");
            }
        }
    }

    private string? FindMismatch(ReadOnlySpan<string> folders)
    {
        if (!HasMarker(""))
        {
            return $"the file {StorageLayout.Owner} is missing or belongs to another process";
        }

        if (ReadNewIdentity() is { } identity)
        {
            if (_identity is not null)
            {
                return $"the file {StorageLayout.Identity} belongs to another data folder";
            }

            _identity = identity;
        }

        foreach (string folder in folders)
        {
            if (folder.Length > 0 && _markers.ContainsKey(folder) && !HasMarker(folder) && !TryReclaim(folder))
            {
                return $"the file {MarkerOf(folder)} is missing or belongs to another process";
            }
        }

        return null;
    }

    /// <summary>A deleted or emptied subfolder has nothing to protect, and the node's open files may be the last copy.</summary>
    private bool TryReclaim(string folder)
    {
        IReadOnlyList<string>? names = ListIfPresent(folder);
        if (names is [])
        {
            Mark(folder);
        }

        return names is null or [];
    }

    private void Mark(string folder)
    {
        IDiskFile marker = _disk.Create(MarkerOf(folder), _token.Length);
        _markers.GetValueOrDefault(folder)?.Dispose();
        _markers[folder] = marker;
        marker.Write([_token], 0);
    }

    private bool HasMarker(string folder)
    {
        string path = MarkerOf(folder);
        try
        {
            byte[]? found = ReadIfPresent(path);
            if (found is null || found.StartsWith(_token))
            {
                return found is not null;
            }
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            // The write can also repair a bad sector.
        }

        // The path shows this write only if it leads to the open file.
        _markers[folder].Write([_token], 0);
        return ReadIfPresent(path).StartsWith(_token);
    }

    /// <summary>Returns the identity file if it is valid and not the known one. An invalid one must not prevent its own repair.</summary>
    private byte[]? ReadNewIdentity()
    {
        try
        {
            return _disk.Exists(StorageLayout.Identity) && ReadIfPresent(StorageLayout.Identity) is { } found
                && !found.AsSpan().SequenceEqual(_identity) && NodeIdentity.IsValid(found) ? found : null;
        }
        catch (StorageException)
        {
            return null;
        }
    }

    /// <summary>Does not use <see cref="IDisk.Exists"/>, which also returns false after an I/O error.</summary>
    private byte[]? ReadIfPresent(string path)
    {
        try
        {
            using IDiskFile file = _disk.Open(path);
            Span<byte> content = stackalloc byte[ReadBytesMax];
            return content[..file.Read(content, 0)].ToArray();
        }
        catch (StorageException)
        {
            if (ListIfPresent(StorageLayout.FolderOf(path))?.Contains(Path.GetFileName(path)) == true)
            {
                throw;
            }

            return null;
        }
    }

    private IReadOnlyList<string>? ListIfPresent(string folder)
    {
        try
        {
            return _disk.List(folder);
        }
        catch (StorageException exception) when (exception is { IsCorruption: true, IsUnreadable: false })
        {
            return null;
        }
    }
}

/// <summary>The data folder has valid files that are not this node's. The node stops, and repairs nothing.</summary>
internal sealed class ForeignFolderException(string message) : StorageException(message);
