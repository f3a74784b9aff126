namespace Wiber.LinkEmulator;

/// <summary>An Ethernet frame after a virtio header. The last byte of a hardware address is the number of the host.</summary>
internal sealed class Frame
{
    private const int VirtioHeaderBytes = 10;
    private const int SegmentSizeOffset = 4;
    private const int AddressBytes = 6;

    // Ethernet, IPv4, and TCP with timestamps.
    private const int SegmentHeaderBytes = 66;

    // Pinned and uninitialized, so that a growing pool neither copies buffers nor touches their unused pages.
    public byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(65 * 1024, pinned: true);

    public int Length { get; set; }

    /// <summary>The receiver's queue, until the frame has entered it.</summary>
    public Bottleneck? Next { get; set; }

    public int Receiver => Bytes[VirtioHeaderBytes + AddressBytes - 1];

    public int Sender => Bytes[VirtioHeaderBytes + (2 * AddressBytes) - 1];

    /// <summary>The size on a wire, where each segment has its own headers.</summary>
    public int WireBytes
    {
        get
        {
            int bytes = Length - VirtioHeaderBytes;
            int segmentSize = BitConverter.ToUInt16(Bytes, SegmentSizeOffset);
            return segmentSize == 0 ? bytes : bytes + ((bytes - SegmentHeaderBytes - 1) / segmentSize * SegmentHeaderBytes);
        }
    }
}
