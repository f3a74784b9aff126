using Wiber.Protocol.Files;
using Wiber.Protocol.Messages;

namespace Wiber.Platform.Files;

/// <summary>
/// Detects changes to a small file by polling its content. Size and modification time are not enough: a replacement can keep both,
/// and a symbolic link keeps its own when its target changes. Create the instance before the file is first loaded.
/// </summary>
/// <param name="path">The file. Links in the path are resolved again at every check.</param>
internal sealed class WatchedFile(string path)
{
    /// <summary>More than any watched file may hold, and a bound on the work if the path leads to something else.</summary>
    private const int BytesMax = 4 << 20;

    private const int SettleChecksMax = 10;

    private static readonly TimeSpan SettleInterval = TimeSpan.FromMilliseconds(100);

    private Fingerprint? _reported = Read(path);

    /// <summary>
    /// Returns true if the file's content, permissions, modification time or existence changed since the previous call. It waits up
    /// to a second for the file to stop changing, so that the caller does not load a half-written file. Not thread-safe.
    /// </summary>
    public async Task<bool> HasChangedAsync(CancellationToken cancellationToken)
    {
        Fingerprint? previous = _reported;
        Fingerprint? current = Read(path);
        for (int i = 0; i < SettleChecksMax && current != previous; i++)
        {
            await Task.Delay(SettleInterval, cancellationToken).ConfigureAwait(false);
            (previous, current) = (current, Read(path));
        }

        bool hasChanged = current != _reported;
        _reported = current;
        return hasChanged;
    }

    /// <summary>Returns true if <see cref="HasChangedAsync"/> has no change to report. It does not wait.</summary>
    public bool IsUnchanged() => Read(path) == _reported;

    private static Fingerprint? Read(string path)
    {
        // An optional file is often missing, and an exception would cost more than the whole check.
        if (!File.Exists(path))
        {
            return null;
        }

        try
        {
            using FileStream file = SharedFile.OpenRead(path);

            // The module checks its files in every call, and a checksum costs less than a hash from OpenSSL.
            uint checksum = uint.MaxValue;
            Span<byte> buffer = stackalloc byte[4096];
            int count;
            for (int total = 0; total < BytesMax && (count = file.Read(buffer)) > 0; total += count)
            {
                checksum = Crc32C.Update(checksum, buffer[..count]);
            }

            return new Fingerprint(
                checksum,
                File.GetLastWriteTimeUtc(file.SafeFileHandle),
                OperatingSystem.IsWindows() ? default : File.GetUnixFileMode(file.SafeFileHandle));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The caller reports the cause when it tries to load the file.
            return null;
        }
    }

    private sealed record Fingerprint(uint Checksum, DateTime WrittenAt, UnixFileMode Mode);
}
