using System.Globalization;
using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Wiber.Fixtures;

/// <summary>The size of the tests that try many seeds or random inputs: a tenth by default, and all of it in CI.</summary>
internal static class SeededSearch
{
    public const string Variable = "WIBER_SEARCH_PERCENT";

    private static readonly uint Percent =
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text ? uint.Parse(text, CultureInfo.InvariantCulture) : 10;

    public static bool IsFull => Percent >= 100;

    /// <summary>The distance between the cases of a search that in full tries every position, such as a crash at each write.</summary>
    public static int Stride => Math.Max(1, 100 / Scale(100));

    /// <summary>Returns how many cases to run of a search that has <paramref name="fullCount"/>.</summary>
    public static int Scale(int fullCount) => (int)Math.Clamp(fullCount * Percent / 100, 1, int.MaxValue);
}

/// <summary>A search that cannot be shortened, because it must find something.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class FullSearchTheoryAttribute : TheoryAttribute
{
    public FullSearchTheoryAttribute() => Skip = SeededSearch.IsFull ? null : $"runs with {SeededSearch.Variable}=100";
}

/// <summary>A further seed for a theory, which only the full search runs.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class FullSearchDataAttribute(params object[] row) : DataAttribute
{
    public override ValueTask<IReadOnlyCollection<ITheoryDataRow>> GetData(MethodInfo testMethod, DisposalTracker disposalTracker) =>
        new(SeededSearch.IsFull ? [new TheoryDataRow(row)] : []);

    public override bool SupportsDiscoveryEnumeration() => true;
}
