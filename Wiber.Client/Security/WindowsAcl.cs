using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Wiber.Client.Security;

/// <summary>Creates files with their own access control list (ACL), so that they are never readable through the directory's.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsAcl
{
    private const int BufferBytes = 4096;

    /// <summary>Creates a file for the current user, and for the system and administrators, who can take any file anyway.</summary>
    public static FileStream CreateOwnerOnly(string path)
    {
        using WindowsIdentity user = WindowsIdentity.GetCurrent();
        var security = new FileSecurity();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        SecurityIdentifier[] owners =
        [
            user.User!, new(WellKnownSidType.LocalSystemSid, null), new(WellKnownSidType.BuiltinAdministratorsSid, null),
        ];
        foreach (SecurityIdentifier owner in owners)
        {
            security.AddAccessRule(new FileSystemAccessRule(owner, FileSystemRights.FullControl, AccessControlType.Allow));
        }

        return Create(path, security);
    }

    /// <summary>Creates a file with the ACL of the file that it will replace.</summary>
    public static FileStream CreateLike(string path, string original)
    {
        var security = new FileSecurity();
        security.SetSecurityDescriptorBinaryForm(
            new FileInfo(original).GetAccessControl(AccessControlSections.Access).GetSecurityDescriptorBinaryForm(),
            AccessControlSections.Access);
        return Create(path, security);
    }

    private static FileStream Create(string path, FileSecurity security) => new FileInfo(path).Create(
        FileMode.CreateNew, FileSystemRights.Write | FileSystemRights.Synchronize, FileShare.None, BufferBytes, FileOptions.None, security);
}
