using System.ComponentModel;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Wiber.LinkEmulator;

/// <summary>A non-blocking tap device whose frames start with a virtio header. It exists until it is disposed.</summary>
internal sealed class TapDevice : IDisposable
{
    private const int ReadWriteNonBlocking = 0x802;
    private const uint SetInterface = 0x400454CA;
    private const uint SetOffload = 0x400454D0;
    private const int RequestBytes = 40;
    private const int NameBytes = 16;
    private const short TapWithVirtioHeader = 0x5002;
    private const int ChecksumOffload = 1;
    private const int SegmentationOffload = 2;
    private const int StandardInput = 0;
    private const short Readable = 1;

    private readonly SafeFileHandle _file = new(Check(Libc.Open("/dev/net/tun", ReadWriteNonBlocking)), ownsHandle: true);

    public TapDevice(string name)
    {
        byte[] request = new byte[RequestBytes];
        Encoding.ASCII.GetBytes(name, request.AsSpan(0, NameBytes - 1));
        BitConverter.TryWriteBytes(request.AsSpan(NameBytes), TapWithVirtioHeader);
        Check(Libc.Control(_file, SetInterface, request));
    }

    /// <summary>With segmentation offload, one frame carries up to 64 KiB of TCP segments.</summary>
    public void SetSegmentationOffload(bool enabled) =>
        Check(Libc.Control(_file, SetOffload, ChecksumOffload | (enabled ? SegmentationOffload : 0)));

    public bool TryRead(Frame frame)
    {
        frame.Length = (int)Libc.Read(_file, frame.Bytes, frame.Bytes.Length);
        return frame.Length > 0;
    }

    /// <summary>A frame that the kernel rejects is lost, as on any link.</summary>
    public void Write(Frame frame) => _ = Libc.Write(_file, frame.Bytes, frame.Length);

    /// <summary>Returns true if standard input has data or has ended.</summary>
    public bool WaitForFrameOrInput(double seconds)
    {
        Span<Libc.PollEntry> entries = [new(StandardInput, Readable), new((int)_file.DangerousGetHandle(), Readable)];
        var timeout = new Libc.Interval((nint)seconds, (nint)(seconds % 1 * 1e9));
        return Libc.Poll(ref entries[0], entries.Length, timeout, 0) > 0 && entries[0].ReturnedEvents != 0;
    }

    public void Dispose() => _file.Dispose();

    private static int Check(int result) => result >= 0 ? result : throw new Win32Exception();
}
