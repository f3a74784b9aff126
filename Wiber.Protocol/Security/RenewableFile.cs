using Wiber.Client.Security;

namespace Wiber.Protocol.Security;

/// <summary>The last valid content of a token or CA file that may be replaced while the client runs.</summary>
/// <param name="path">The file.</param>
/// <param name="initial">The content that the caller has loaded.</param>
/// <param name="load">Loads the file, or throws <see cref="SecurityFileException"/>.</param>
internal sealed class RenewableFile<T>(string path, T initial, Func<string, T> load)
    where T : class
{
    private const int BytesMax = 4 * 1024 * 1024;

    private readonly string _path = Path.GetFullPath(path);
    private readonly object _sync = new();
    private volatile T _value = initial;
    private byte[] _bytes = [];

    public T Value => _value;

    /// <summary>Loads the file if its bytes have changed. Timestamps would miss a copy that preserves them.</summary>
    public T Reload()
    {
        lock (_sync)
        {
            try
            {
                // A pipe or a terminal has no length, and a second read would block.
                if ((File.ResolveLinkTarget(_path, returnFinalTarget: true) ?? new FileInfo(_path)) is FileInfo { Length: > 0 and <= BytesMax }
                    && File.ReadAllBytes(_path) is var bytes && !bytes.AsSpan().SequenceEqual(_bytes))
                {
                    _value = load(_path);
                    _bytes = bytes;
                }
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException or SecurityFileException)
            {
                // The file may be in the middle of its replacement.
            }

            return _value;
        }
    }
}
