namespace Wiber.Protocol.Faults;

/// <summary>Words the rejection of a mistyped name, for faults and checks.</summary>
internal static class FaultNames
{
    private const int NamesMax = 20;

    public static string? FindProblem(string kind, string name, IEnumerable<string> valid) =>
        valid.Contains(name) ? null : $"{kind} \"{name}\" does not exist; the {kind}s are: {List(valid)}";

    public static string List(IEnumerable<string> names)
    {
        string[] all = [.. names];
        string rest = all.Length > NamesMax ? $" and {all.Length - NamesMax} more" : "";
        return string.Join(", ", all.Take(NamesMax).DefaultIfEmpty("none")) + rest;
    }
}
