using System.Collections.Concurrent;
using System.Reflection;
using System.Text.RegularExpressions;
using Wiber.Client.Messages;

namespace Wiber.Client.Hosting;

/// <summary>The names of a job's type.</summary>
/// <param name="Names">The current name, and then the former ones.</param>
internal sealed partial record JobType(string[] Names)
{
    public const string NameHeader = "wiber-job-type";
    public const string NamesHeader = "wiber-job-type-names";

    private const string OriginHeader = "wiber-job-origin";

    private static readonly ConcurrentDictionary<Type, JobType> Known = new();

    public string Name => Names[0];

    /// <exception cref="InvalidOperationException">A name is invalid.</exception>
    public static JobType Of(Type type) => Known.GetOrAdd(type, static type => new([.. ListNames(type).Distinct()]));

    /// <summary>Returns null for a job that names no type.</summary>
    public static JobType? Read(Message job)
    {
        string[] names = (job.FindHeader(NamesHeader) ?? job.FindHeader(NameHeader))
            ?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

        // No handler can have an anonymous type.
        if (names.Length == 0 || names[0].StartsWith("<>", StringComparison.Ordinal))
        {
            return null;
        }

        return new(job.FindHeader(OriginHeader) is { } origin ? [Qualify(names[0], origin)] : names);
    }

    public OutgoingMessage AddTo(OutgoingMessage job) =>
        job.WithHeaders(new MessageHeader(NameHeader, Name), new MessageHeader(NamesHeader, string.Join(' ', Names)));

    /// <summary>Whether a job has this type. Two types that only share a former name are different.</summary>
    public bool Includes(JobType job) => Names.Contains(job.Name) || job.Names.Contains(Name);

    /// <summary>A job that 0.8.0 stored has a name without a namespace. Its origin is its type, or that of a collection's items.</summary>
    private static string Qualify(string name, string origin)
    {
        // A handler can have copied the origin from its own job to a job of another type.
        string fullName = origin.Split(',')[0].Replace('+', '.');
        string qualified = ItemName().Replace(
            name, item => fullName.EndsWith($".{item}", StringComparison.Ordinal) ? fullName : item.Value);
        return name.StartsWith("List<", StringComparison.Ordinal) ? $"{typeof(List<>).Namespace}.{qualified}" : qualified;
    }

    private static IEnumerable<string> ListNames(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsArray)
        {
            return ListNames(type.GetElementType()!).Select(item => $"{item}[]");
        }

        string prefix = type.Namespace is null ? "" : $"{type.Namespace}.";
        string[] declared = [type.GetCustomAttribute<JobNameAttribute>()?.Name ?? prefix + FormatWithDeclaringTypes(type),
            .. type.GetCustomAttribute<FormerJobNameAttribute>()?.Names ?? []];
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

    /// <summary>The name as C# writes it, without type arguments.</summary>
    private static string FormatWithDeclaringTypes(Type type) =>
        (type.DeclaringType is { } outer ? $"{FormatWithDeclaringTypes(outer)}." : "") + type.Name.Split('`')[0];

    /// <summary>The last name, as in <c>Line</c>, <c>Line[]</c> or <c>List&lt;Line&gt;</c>.</summary>
    [GeneratedRegex(@"(?<=^|[<,])[^<>,\[`]+(?=[>\[\]]*$)")]
    private static partial Regex ItemName();
}
