namespace Wiber.Protocol.Files;

/// <summary>Classifies disk errors.</summary>
internal static class DiskErrors
{
    private const int NoSpaceUnix = 28;
    private const int QuotaLinux = 122;
    private const int QuotaMac = 69;
    private const int DiskFullWindows = unchecked((int)0x80070070);
    private const int HandleDiskFullWindows = unchecked((int)0x80070027);

    /// <summary>Determines whether an error means that the disk is full or a quota is exceeded.</summary>
    /// <param name="errorCode">
    /// The system error number, or the <see cref="Exception.HResult"/> of an <see cref="IOException"/>.
    /// </param>
    public static bool IsFull(int errorCode) =>
        errorCode is DiskFullWindows or HandleDiskFullWindows
        || (!OperatingSystem.IsWindows() && errorCode == NoSpaceUnix)
        || (OperatingSystem.IsLinux() && errorCode == QuotaLinux)
        || (OperatingSystem.IsMacOS() && errorCode == QuotaMac);
}
