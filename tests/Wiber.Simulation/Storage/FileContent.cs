namespace Wiber.Simulation.Storage;

/// <summary>What is in a file, seen and on the medium, and what lies between the two.</summary>
internal sealed class FileContent(byte[] seen, byte[] medium)
{
    private readonly List<(long Position, byte[]? Bytes)> _unsynced = [];
    private readonly List<int> _flipped = [];
    private byte[] _medium = medium;

    public byte[] Seen { get; private set; } = seen;

    /// <summary>Whether a flipped bit has not been overwritten or cut off on the medium.</summary>
    public bool HasFlippedBit => _flipped.Count > 0;

    public int MediumLength => _medium.Length;

    /// <summary>Behind it nothing was ever written.</summary>
    public long WrittenEnd { get; private set; } = seen.Length;

    public void SetLength(int bytes)
    {
        Seen = Resized(Seen, bytes);
        WrittenEnd = Math.Min(WrittenEnd, bytes);
        _unsynced.Add((bytes, null));
    }

    public void Write(long position, byte[] bytes)
    {
        if (position + bytes.Length > Seen.Length)
        {
            Seen = Resized(Seen, (int)position + bytes.Length);
        }

        bytes.CopyTo(Seen, position);
        WrittenEnd = Math.Max(WrittenEnd, position + bytes.Length);
        _unsynced.Add((position, bytes));
    }

    public void Sync()
    {
        // Not a copy of what is seen: what a failed sync lost stays lost.
        foreach ((long position, byte[]? bytes) in _unsynced)
        {
            int end = (int)position + (bytes?.Length ?? 0);
            if (bytes is null || end > _medium.Length)
            {
                _medium = Resized(_medium, end);
            }

            bytes?.CopyTo(_medium, position);
            _flipped.RemoveAll(each => each >= position && (bytes is null || each < end));
        }

        _unsynced.Clear();
    }

    public bool TryFlip(int position, byte mask)
    {
        bool isSpared = position >= Seen.Length
            || _unsynced.Exists(write => write.Bytes is null
                || (position >= write.Position && position < write.Position + write.Bytes.Length));
        if (isSpared)
        {
            return false;
        }

        _medium[position] ^= mask;
        Seen[position] ^= mask;
        _flipped.Add(position);
        return true;
    }

    public void FailSync() => _unsynced.Clear();

    public void LosePower(Survival survival)
    {
        ApplyUnsynced(survival);
        Seen = (byte[])_medium.Clone();
    }

    private static byte[] Resized(byte[] bytes, int length)
    {
        byte[] resized = new byte[length];
        bytes.AsSpan(0, Math.Min(bytes.Length, length)).CopyTo(resized);
        return resized;
    }

    private void ApplyUnsynced(Survival survival)
    {
        foreach ((long position, byte[]? bytes) in _unsynced)
        {
            if (bytes is null)
            {
                if (survival.KeepsChange())
                {
                    _medium = Resized(_medium, (int)position);
                }

                continue;
            }

            Survival.KeepsByte keeps = survival.KeepsBytesOf(bytes.Length);
            for (int i = 0; i < bytes.Length; i++)
            {
                if (!keeps(position + i, i))
                {
                    continue;
                }

                if (position + i >= _medium.Length)
                {
                    _medium = Resized(_medium, (int)position + bytes.Length);
                }

                _medium[position + i] = bytes[i];
            }
        }

        _unsynced.Clear();
    }
}
