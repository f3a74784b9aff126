using System.Collections.Concurrent;
using System.Reflection;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Hosting;

/// <summary>The names of a job's type.</summary>
/// <param name="Names">The current name, and then the former ones.</param>
/// <param name="Identity">The .NET type as 0.8.0 specified it, or null for a job that has its names instead.</param>
internal sealed record JobType(string[] Names, string? Identity = null)
{
    private const string NamesHeader = "wiber-job-names";

    private static readonly ConcurrentDictionary<Type, JobType> Known = new();

    public string Name => Names[0];

    /// <exception cref="InvalidOperationException">A name is invalid.</exception>
    public static JobType Of(Type type) =>
        Known.GetOrAdd(type, static type => new([.. ListNames(type).Distinct()], TypeHeaders.Of(type).ToJobType().Identity));

    /// <summary>Returns null for a job that names no type.</summary>
    public static JobType? Read(Message job)
    {
        string[] names = job.FindHeader(NamesHeader)?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];
        JobType? type = names.Length > 0 ? new(names) : TypeHeaders.Read(job)?.ToJobType();

        // No handler can have an anonymous type.
        return type is null || type.Name.StartsWith("<>", StringComparison.Ordinal) ? null : type;
    }

    public static IReadOnlyList<string> ListFormerNames(Type type) => type.GetCustomAttribute<FormerJobNameAttribute>()?.Names ?? [];

    /// <summary>The name as C# writes it, without type arguments.</summary>
    public static string FormatWithDeclaringTypes(Type type) =>
        (type.DeclaringType is { } outer ? $"{FormatWithDeclaringTypes(outer)}." : "") + type.Name.Split('`')[0];

    public OutgoingMessage AddTo(OutgoingMessage job) => job.WithHeaders(new MessageHeader(NamesHeader, string.Join(' ', Names)));

    /// <summary>Whether a job has this type. Two types that only share a former name are different.</summary>
    public bool Includes(JobType job) =>
        Names.Contains(job.Name) || job.Names.Contains(Name) || (job.Identity is not null && job.Identity == Identity);

    private static IEnumerable<string> ListNames(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsArray)
        {
            return ListNames(type.GetElementType()!).Select(item => $"{item}[]");
        }

        string prefix = type.Namespace is null ? "" : $"{type.Namespace}.";
        string[] declared = [type.GetCustomAttribute<JobNameAttribute>()?.Name ?? prefix + FormatWithDeclaringTypes(type),
            .. ListFormerNames(type)];
        if (declared.Any(name => string.IsNullOrEmpty(name) || name.Any(char.IsWhiteSpace)))
        {
            throw new InvalidOperationException($"a name of the job type {type.Name} is empty or contains white space");
        }

        // As in C#, a simple name also refers to a type of the same namespace.
        IEnumerable<string> names = declared.Concat(declared.Skip(1).Where(name => !name.Contains('.')).Select(name => prefix + name));
        string separator = "<";
        foreach (Type argument in type.GenericTypeArguments)
        {
            names = [.. names.SelectMany(_ => ListNames(argument), (name, item) => name + separator + item)];
            separator = ",";
        }

        return type.IsGenericType ? names.Select(name => $"{name}>") : names;
    }
}
