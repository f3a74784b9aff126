using Wiber.Admin.Processes;

namespace Wiber.Fixtures.Tui;

/// <summary>The two words that start tests/helpers/Wiber.TestProgram. Its steps follow them.</summary>
internal static class StepProgram
{
    public static readonly string Dotnet = DotnetRoot.FindProgram();

    public static readonly string Steps = Path.Combine(AppContext.BaseDirectory, "Wiber.TestProgram.dll");
}
