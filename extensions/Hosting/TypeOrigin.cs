using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.RegularExpressions;

namespace Wiber.Client.Hosting;

/// <summary>The exact type that a job was started with. That of a collection is the type of its items.</summary>
/// <param name="FullName">The <see cref="Type.FullName"/>.</param>
/// <param name="AssemblyName">The simple name of its assembly.</param>
internal sealed partial record TypeOrigin(string FullName, string AssemblyName)
{
    private const int CachedAssembliesMax = 1_000;

    private static readonly ConcurrentDictionary<string, Assembly?> Assemblies = new(StringComparer.Ordinal);

    /// <summary>The full name as C# writes it.</summary>
    public string Name => FullName.Replace('+', '.');

    public bool IsNested => FullName.Contains('+', StringComparison.Ordinal);

    public static TypeOrigin Of(Type type) => type.IsArray || type is { IsGenericType: true, IsNested: false }
        ? Of(JobPayload.ItemOf(type))
        : new($"{(type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName}", $"{type.Assembly.GetName().Name}");

    public static TypeOrigin? Parse(string? text) =>
        Syntax().Match(text ?? "") is { Success: true } match ? new(match.Groups[1].Value, match.Groups[2].Value) : null;

    /// <summary>Returns this program's version of the assembly, even if it has not used it yet, or null.</summary>
    public Assembly? FindAssembly() => Assemblies.Count < CachedAssembliesMax || Assemblies.ContainsKey(AssemblyName)
        ? Assemblies.GetOrAdd(AssemblyName, Load)
        : Load(AssemblyName);

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A program does not have a type that was trimmed.")]
    public bool IsInThisProgram() => FindAssembly()?.GetType(FullName, throwOnError: false) is not null;

    public override string ToString() => $"{FullName}, {AssemblyName}";

    private static Assembly? Load(string name)
    {
        try
        {
            return Assembly.Load(new AssemblyName { Name = name });
        }
        catch (Exception error) when (error is IOException or BadImageFormatException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>The text comes from a header, so it must be neither a path nor a generic type that names further assemblies.</summary>
    [GeneratedRegex(@"^([\w.+`<>]+), (\w[\w. -]*)\z")]
    private static partial Regex Syntax();
}
