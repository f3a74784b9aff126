using Wiber.Node.Storage;

namespace Wiber.Simulation.Storage;

internal sealed partial class SimulatedDisk
{
    private sealed class File(SimulatedDisk disk, string path, FileContent content) : IDiskFile
    {
        private readonly int _processNumber = disk._processNumber;
        private bool _isDisposed;

        public long Length
        {
            get
            {
                lock (disk._lock)
                {
                    ThrowIfClosed();
                    return content.Seen.Length;
                }
            }
        }

        public void Reserve(long position, long bytes)
        {
            if (!disk.ReservesSpace)
            {
                Write([new byte[bytes]], position);
            }
        }

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position)
        {
            lock (disk._lock)
            {
                ThrowIfClosed();
                disk.FileWrites++;
                if (disk.FailsNextWrite)
                {
                    disk.FailsNextWrite = false;
                    throw new StorageException($"{path}: simulated failure of a write");
                }

                byte[] bytes = new byte[buffers.Sum(buffer => buffer.Length)];
                int offset = 0;
                foreach (ReadOnlyMemory<byte> buffer in buffers)
                {
                    buffer.Span.CopyTo(bytes.AsSpan(offset));
                    offset += buffer.Length;
                }

                disk.ThrowIfFullNow(path, () => content.Write(position, bytes[..(bytes.Length / 2)]));
                long allocated = Math.Max(0, disk.BytesOf(content) - position);
                long room = allocated >= bytes.Length
                    ? bytes.Length
                    : allocated + Math.Clamp(disk.CapacityBytes - disk.UsedBytes, 0, bytes.Length);
                if (disk.LosesPowerInLogWrite && position > 0 && path.Contains(".log", StringComparison.Ordinal))
                {
                    disk.PowerLossAt = disk.Operations + 1;
                }

                disk.Operate($"writing {path}", () => content.Write(position, bytes[..(int)Math.Min(room, bytes.Length)]));
                if (room < bytes.Length)
                {
                    throw new DiskFullException($"{path}: room for {room} of {bytes.Length} bytes");
                }
            }
        }

        public int Read(Span<byte> buffer, long position)
        {
            disk.OnRead?.Invoke();
            lock (disk._lock)
            {
                ThrowIfClosed();
                if (disk.IsUnreadable?.Invoke(path, position, buffer.Length) == true)
                {
                    throw StorageException.Unreadable($"{disk.Root}/{path}: cannot read byte {position}", new IOException());
                }

                ReadOnlySpan<byte> source = content.Seen.AsSpan((int)Math.Min(position, content.Seen.Length));
                source = source[..Math.Min(source.Length, buffer.Length)];
                source.CopyTo(buffer);
                disk.ReadBytes += source.Length;
                return source.Length;
            }
        }

        /// <summary>The least that a real file system may answer.</summary>
        public long FindUsedEnd()
        {
            lock (disk._lock)
            {
                ThrowIfClosed();
                return content.Seen.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
            }
        }

        public void Forget(long position, long bytes)
        {
            lock (disk._lock)
            {
                ThrowIfClosed();
                disk.OnForget?.Invoke(path);
            }
        }

        public void Shrink(long bytes)
        {
            lock (disk._lock)
            {
                ThrowIfClosed();
                disk.Operate($"shrinking {path}", () => content.SetLength((int)bytes));
            }
        }

        public void Sync()
        {
            disk.OnSync?.Invoke();
            lock (disk._lock)
            {
                ThrowIfClosed();
                disk.FileSyncs++;
                disk.ThrowIfFullNow(path, content.FailSync);
                disk.BeginOperation();
                disk.LosePowerIfDue($"syncing {path}");
                if (disk.FailsNextSync)
                {
                    disk.FailsNextSync = false;
                    content.FailSync();
                    throw new StorageException($"{path}: simulated failure of a sync");
                }

                content.Sync();
            }
        }

        public void Dispose() => _isDisposed = true;

        private void ThrowIfClosed()
        {
            disk.ThrowIfDown();
            ObjectDisposedException.ThrowIf(_isDisposed || _processNumber != disk._processNumber, this);
        }
    }
}
