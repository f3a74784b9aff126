namespace Wiber.Node;

/// <summary>The version of this build, which eng/Version.props writes into the runtime configuration.</summary>
internal static class ProgramVersion
{
    public static readonly string Text = AppContext.GetData("Wiber.Version") as string ?? "";
}
