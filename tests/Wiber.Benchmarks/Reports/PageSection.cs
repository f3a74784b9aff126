using System.Text.RegularExpressions;

namespace Wiber.Benchmarks.Reports;

/// <summary>A section of the results page that a run of its own generates.</summary>
internal static class PageSection
{
    /// <summary>Replaces the section that has the same heading, or appends it if the page has none.</summary>
    public static void Write(string file, string section)
    {
        string page = File.Exists(file) ? File.ReadAllText(file).ReplaceLineEndings("\n") : "";
        Match old = Regex.Match(page, $@"(?ms)^{Regex.Escape(section.Split('\n')[0])}\n.*?(?=\n###? |\z)");
        File.WriteAllText(file, old.Success ? page[..old.Index] + section + page[(old.Index + old.Length)..] : $"{page}\n{section}");
    }

    /// <summary>Returns the shell commands that repeat the run.</summary>
    public static string Command(string commandLine, bool isNative) =>
        $"{ExportPrograms(isNative)}dotnet run -c Release --project tests/Wiber.Benchmarks -- {commandLine}";

    private static string ExportPrograms(bool isNative) =>
        !isNative ? ""
        : string.IsNullOrEmpty(Environment.GetEnvironmentVariable("WIBER_CONSOLE")) ? "export WIBER_NODE=$PWD/out/native/wiber-node\n"
        : "export WIBER_NODE=$PWD/out/native/wiber-node WIBER_CONSOLE=$PWD/out/native/wiber\n";
}
