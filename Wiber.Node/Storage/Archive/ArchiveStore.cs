using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Storage.Archive;

/// <summary>
/// The files that hold the live messages of entries that the log no longer needs to keep. One thread changes the archive; any
/// thread reads its <see cref="View"/>. The format and the recovery rules are in docs/internals/archive.md.
/// </summary>
internal sealed class ArchiveStore : IDisposable
{
    private readonly IDisk _disk;
    private readonly Lock _gate = new();
    private readonly Lock _manifestGate = new();
    private readonly ReadRetries _manifestReads = new();
    private readonly List<ArchivePin> _pins = [];
    private readonly List<ArchiveFile> _replaced = [];
    private readonly List<ArchiveFile> _unlisted = [];
    private volatile ArchiveView _view;
    private LogIndex _logStart;
    private ulong _owner;
    private ulong _lastId;
    private ArchiveManifest? _saved;
    private long _writtenBytes;

    private ArchiveStore(IDisk disk, ArchiveManifest? manifest, SpaceLedger? space)
    {
        Space = space ?? SpaceLedger.Unlimited;
        _disk = disk;
        _saved = manifest;
        manifest ??= ArchiveManifest.Empty;
        _lastId = manifest.Files.Select(file => file.Id).DefaultIfEmpty().Max();
        _view = new ArchiveView(
            manifest.Through, [.. manifest.Files.Select(file => ArchiveFile.Open(disk, file))], new BlockCache())
        {
            Marks = manifest.Marks,
        };
    }

    public ArchiveView View => _view;

    public SpaceLedger Space { get; }

    /// <summary>The total size of the files that this process has published.</summary>
    public long WrittenBytes => Interlocked.Read(ref _writtenBytes);

    /// <summary>The total size of replaced files that remain because they are pinned, or could not be deleted yet.</summary>
    public long PinnedBytes
    {
        get
        {
            lock (_gate)
            {
                return _replaced.Sum(file => file.Listed.Bytes);
            }
        }
    }

    private bool IsComplete => _view.Through >= _logStart && _view.IsIntact;

    /// <summary>Opens the archive of a node's folder, and deletes the files that an interrupted change left behind.</summary>
    /// <param name="disk">The node's folder.</param>
    /// <param name="space">Grants the space for writes.</param>
    /// <param name="logStart">
    /// The entry before the log. The archive keeps its unlisted files until it is complete up to there, because the manifest may be
    /// an older copy, and no other node may have their messages.
    /// </param>
    /// <param name="owner">The folder's disk number, for the <see cref="OwnerStamp"/>; 0 if it has none.</param>
    /// <exception cref="StorageException">The manifest is corrupt or missing, a file is foreign, or the disk failed.</exception>
    public static ArchiveStore Open(IDisk disk, SpaceLedger? space = null, LogIndex logStart = default, ulong owner = 0)
    {
        disk.CreateFolder(StorageLayout.ArchiveFolder);
        OwnerStamp.VerifyAll(disk, owner);
        string[] dataFiles = [.. ListedFile.ListPaths(disk)];
        if (disk.Exists(ArchiveManifest.TemporaryPath))
        {
            disk.Delete(ArchiveManifest.TemporaryPath);
        }

        if (!disk.Exists(ArchiveManifest.Path))
        {
            return dataFiles.Length == 0 ? new ArchiveStore(disk, null, space) { _owner = owner } : throw ArchiveManifest.Unusable(disk, "is missing");
        }

        // The process may have been killed between renaming the manifest and syncing the folder.
        disk.SyncFolder(StorageLayout.ArchiveFolder);
        ArchiveManifest manifest = ArchiveManifest.Read(disk);
        var store = new ArchiveStore(disk, manifest, space) { _logStart = logStart, _owner = owner };
        foreach (string path in dataFiles.Except(manifest.Files.Select(file => file.Path)))
        {
            if (store.IsComplete)
            {
                disk.Delete(path);
                continue;
            }

            var file = new ListedFile(ListedFile.IdOf(path), LogIndex.Zero, LogIndex.Zero, 0);
            if (file.Path == path)
            {
                store._unlisted.Add(ArchiveFile.Lost(disk, file, "the file is not listed"));
                store._lastId = Math.Max(store._lastId, file.Id);
            }
        }

        return store;
    }

    /// <summary>Starts a file for the entries after one entry, up to and including another.</summary>
    /// <exception cref="DiskFullException">The disk is full.</exception>
    public ArchiveWriter CreateWriter(LogIndex after, LogIndex through, SpacePurpose purpose, Action pace)
    {
        Invariant.Require(after < through && after <= _view.Through);
        if (_saved is null)
        {
            // Files without a manifest then always mean that it was lost, and are never mistaken for leftovers.
            _disk.SyncFolder("");
            Save(_view);
        }

        // A file that was copied in after the start must not be overwritten.
        ListedFile listed;
        do
        {
            listed = new ListedFile(++_lastId, after, through, 0);
        }
        while (_disk.Exists(listed.Path));

        return new ArchiveWriter(_disk, listed, Space, purpose, pace, Discard) { Owner = _owner };
    }

    /// <summary>Completes a file and publishes it. It replaces the files in its range, none of which may extend beyond it.</summary>
    /// <exception cref="DiskFullException">The disk is full; the archive is unchanged.</exception>
    public void Publish(ArchiveWriter writer, ArchiveMarks marks)
    {
        ArchiveFile[] added = writer.Complete() is { } file ? [file] : [];
        (_, LogIndex after, LogIndex through, long bytes) = writer.Listed;
        ArchiveView view = _view;
        int first = view.CountBefore(after.Next);
        int end = view.CountBefore(through.Next);
        Invariant.Require(first == end || view.Files[first].Listed.After >= after);
        Invariant.Require(end == view.Files.Length || view.Files[end].Listed.After >= through);
        ArchiveView next = view with
        {
            Through = LogIndex.Max(view.Through, through),
            Files = [.. view.Files[..first], .. added, .. view.Files[end..]],
            Marks = view.Marks.Raise(marks),
            NeedsAudit = view.NeedsAudit || marks.FetchedAt > LogIndex.Zero || !view.Gaps.IsEmpty,
        };
        writer.Publish(() => Save(next));
        Interlocked.Add(ref _writtenBytes, bytes);
        Switch(next);
    }

    /// <summary>Removes files that hold no live message, if any, and raises the marks.</summary>
    /// <exception cref="DiskFullException">The disk is full; the archive is unchanged.</exception>
    public void Update(IEnumerable<ArchiveFile> removed, ArchiveMarks marks)
    {
        ArchiveView next = _view with { Files = [.. _view.Files.Except(removed)], Marks = _view.Marks.Raise(marks) };
        Save(next);
        Switch(next);
    }

    public void SetGaps(IEnumerable<ArchiveGap> gaps) => Switch(_view with { Gaps = [.. gaps], NeedsAudit = false });

    /// <inheritdoc cref="ArchiveView.NeedsAudit"/>
    public void RequireAudit() => _view = _view with { NeedsAudit = true };

    /// <summary>Rewrites the manifest if it differs from the saved one; returns whether it did. For any thread.</summary>
    /// <exception cref="FileAccessException">The manifest is locked, or cannot be read now.</exception>
    public bool RepairManifest()
    {
        lock (_manifestGate)
        {
            bool? isIntact = _saved is null ? true : CheckManifest(_saved);
            if (isIntact == true)
            {
                return false;
            }

            if (isIntact == false || _manifestReads.AreExhausted)
            {
                _disk.CreateFolder(StorageLayout.ArchiveFolder);
                _disk.SyncFolder("");
                _saved!.Save(_disk);

                // If a new file is unreadable too, the cause is an outage, and nothing was repaired.
                isIntact = CheckManifest(_saved);
            }

            return isIntact is not null ? true : throw new FileAccessException($"cannot read {_disk.Root}/{ArchiveManifest.Path}");
        }
    }

    /// <summary>Returns whether a file that <see cref="ArchiveFile.IsUnreadable"/> can be read again.</summary>
    public bool TryReadAgain(ArchiveFile file)
    {
        if (!file.IsLost)
        {
            using IDiskFile? reopened = TryReopen(file);
            return file.TryReadAgain(reopened);
        }

        ArchiveFile opened = ArchiveFile.Open(_disk, file.Listed);
        if (opened.IsUnreadable)
        {
            return false;
        }

        Switch(_view with { Files = [.. _view.Files.Select(each => each == file ? opened : each)] });
        return true;
    }

    /// <summary>Marks the files that were deleted for repair. For any thread.</summary>
    public void FindMissing()
    {
        // One listing is cheaper than an operation for each file.
        HashSet<string> found = _disk.Exists(ArchiveManifest.Path) ? [.. _disk.List(StorageLayout.ArchiveFolder)] : [];
        foreach (ArchiveFile file in _view.Files
            .Where(file => !found.Contains(Path.GetFileName(file.Listed.Path)) && !_disk.Exists(file.Listed.Path)))
        {
            file.MarkMissing();
        }
    }

    /// <summary>Opens what the next start would find under a file's name. Returns null if that is locked or missing.</summary>
    public IDiskFile? TryReopen(ArchiveFile file)
    {
        try
        {
            return _disk.Open(file.Listed.Path);
        }
        catch (StorageException)
        {
            return null;
        }
    }

    /// <summary>Keeps the current files on disk, even if they are replaced, until the result is disposed. For any thread.</summary>
    public ArchivePin Pin()
    {
        lock (_gate)
        {
            var pin = new ArchivePin(_view, Unpin);
            _pins.Add(pin);
            return pin;
        }
    }

    /// <summary>Deletes replaced files that are no longer pinned.</summary>
    /// <param name="ignoresPins">Deletes pinned ones too; reading them then throws <see cref="ObjectDisposedException"/>.</param>
    /// <returns>The first error, or null. The next call retries the files that could not be deleted.</returns>
    public StorageException? DeleteReplaced(bool ignoresPins = false)
    {
        List<ArchiveFile> unused;
        lock (_gate)
        {
            unused = _replaced.FindAll(file => ignoresPins || !_pins.Exists(pin => pin.View.Files.Contains(file)));
            _replaced.RemoveAll(unused.Contains);
        }

        StorageException? failure = null;
        foreach (ArchiveFile file in unused)
        {
            try
            {
                Delete(file);
            }
            catch (StorageException exception)
            {
                failure ??= exception;
                QueueDeletion(file);
            }
        }

        return failure;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (ArchiveFile file in _view.Files.Concat(_replaced))
            {
                file.Dispose();
            }
        }
    }

    /// <summary>
    /// Fails while another program, such as a virus scanner, has the file open. The deletion is not synced: a file that returns
    /// after a power loss is not in the manifest, so the next start deletes it.
    /// </summary>
    private void Delete(ArchiveFile file)
    {
        file.Dispose();
        if (_disk.Exists(file.Listed.Path) && !ForeignFiles.TryKeep(_disk, file.Listed, _owner))
        {
            _disk.Delete(file.Listed.Path);
        }
    }

    /// <summary>Returns whether the file has the expected content, or null after a read error.</summary>
    private bool? CheckManifest(ArchiveManifest expected)
    {
        bool? isIntact;
        try
        {
            using IDiskFile file = _disk.Open(ArchiveManifest.Path);
            byte[] content = expected.Encode();
            Span<byte> found = new byte[content.Length + 1];
            isIntact = found[..file.Read(found, 0)].SequenceEqual(content);
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            isIntact = exception.IsUnreadable ? null : false;
        }

        _manifestReads.Record(isRead: isIntact is not null);
        return isIntact;
    }

    private void Save(ArchiveView view) => Space.WriteMetadata(view.ToManifest(), manifest =>
    {
        lock (_manifestGate)
        {
            manifest.Save(_disk);
            _saved = manifest;
            return true;
        }
    });

    private void QueueDeletion(ArchiveFile file)
    {
        lock (_gate)
        {
            _replaced.Add(file);
        }
    }

    private void Discard(ListedFile unpublished)
    {
        QueueDeletion(ArchiveFile.Lost(_disk, unpublished, "the file was not published"));
        DeleteReplaced();
    }

    private void Switch(ArchiveView next)
    {
        lock (_gate)
        {
            _replaced.AddRange(_view.Files.ExceptBy(next.Files.Select(file => file.Listed.Id), file => file.Listed.Id));
            _view = next;
            if (_unlisted.Count > 0 && IsComplete)
            {
                _replaced.AddRange(_unlisted);
                _unlisted.Clear();
            }
        }

        DeleteReplaced();
    }

    private void Unpin(ArchivePin pin)
    {
        lock (_gate)
        {
            _pins.Remove(pin);
        }
    }
}

/// <summary>A view whose files stay readable until it is disposed.</summary>
internal sealed class ArchivePin(ArchiveView view, Action<ArchivePin> release) : IDisposable
{
    public ArchiveView View => view;

    public void Dispose() => release(this);
}
