using System.Collections.Concurrent;
using System.Reflection;
using System.Text.RegularExpressions;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Hosting;

/// <summary>
/// The names of a job's type. They have no namespace, so that a type can move, and another service can have its own copy. Only
/// the name of a role, such as Command, has the last part of it.
/// </summary>
/// <param name="ShortName">The oldest name without declaring types. It is the only name that a worker of 0.7.0 reads.</param>
/// <param name="Names">
/// The current name and the former ones, with declaring types. Empty if the sender has specified none.
/// </param>
/// <param name="Origin">The sender's exact type, or null if the sender has specified none.</param>
internal sealed partial record JobType(string ShortName, string[] Names, TypeOrigin? Origin)
{
    public const string ShortNameHeader = "wiber-job-type";

    private const string NamesHeader = "wiber-job-type-names";
    private const string OriginHeader = "wiber-job-origin";

    private static readonly ConcurrentDictionary<Type, JobType> Known = new();

    public string Name => Names.FirstOrDefault() ?? ShortName;

    /// <summary>Whether the name, such as Command, leaves the meaning to the declaring type or the namespace.</summary>
    public bool HasRoleName => RoleName().IsMatch(Shorten(Name));

    /// <exception cref="InvalidOperationException">A former name is invalid.</exception>
    public static JobType Of(Type type) => Known.GetOrAdd(type, static type =>
    {
        string oldest = Format(type, usesFormerNames: true);
        return new JobType(
            Shorten(oldest),
            [.. ListFormerNames(type).Prepend(Format(type, usesFormerNames: false)).Append(oldest).Distinct()],
            TypeOrigin.Of(type));
    });

    /// <summary>Returns null for a job that names no type.</summary>
    public static JobType? Read(Message job) => job.FindHeader(ShortNameHeader) is { } name
        ? new(
            name,
            job.FindHeader(NamesHeader)?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [],
            TypeOrigin.Parse(job.FindHeader(OriginHeader)))
        : null;

    public OutgoingMessage AddTo(OutgoingMessage job) => job.WithHeaders(
        new MessageHeader(ShortNameHeader, ShortName),
        new MessageHeader(NamesHeader, string.Join(' ', Names)),
        new MessageHeader(OriginHeader, $"{Origin}"));

    /// <summary>Whether a job has this type, as far as its headers tell.</summary>
    public bool Includes(JobType job) => job.Names.Length > 0
        ? Array.Exists(job.Names, Names.Contains)
        : Array.Exists(Names, name => name == job.ShortName || Shorten(name) == job.ShortName);

    /// <summary>Whether one type is nested, and the other is a top-level type of the same name.</summary>
    public bool DiffersOnlyInNesting(JobType other) => Shorten(Name) == other.Name || Name == Shorten(other.Name);

    public bool DiffersOnlyInDeclaringTypes(JobType other) =>
        Names.Select(Shorten).Intersect(other.Names.Select(Shorten)).Any();

    /// <summary>Whether one type lists the other's full name as a former name.</summary>
    public bool IsJoinedWith(JobType other) =>
        Names.Skip(1).Contains(other.Origin?.Name) || other.Names.Skip(1).Contains(Origin?.Name);

    /// <summary>The last part of the namespace, unless that only names the program.</summary>
    private static string? FindFeature(Type type) =>
        type.Namespace is { } space && !$"{type.Assembly.GetName().Name}.".StartsWith($"{space}.", StringComparison.Ordinal)
            ? space.Split('.')[^1]
            : null;

    private static string Shorten(string name) => DeclaringTypes().Replace(name, "");

    private static IReadOnlyList<string> ListFormerNames(Type type)
    {
        IReadOnlyList<string> names = type.GetCustomAttribute<FormerJobNameAttribute>()?.Names ?? [];
        return names.Any(name => string.IsNullOrEmpty(name) || name.Any(char.IsWhiteSpace))
            ? throw new InvalidOperationException($"a former name of the job type {type.Name} is empty or contains white space")
            : names;
    }

    private static string Format(Type type, bool usesFormerNames)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (usesFormerNames && ListFormerNames(type) is [var oldest, ..])
        {
            return oldest;
        }

        // The name of an array of a generic type is released in the runtime's form, such as List`1[].
        if (type.IsSZArray && type.GetElementType() is { IsGenericType: false } item)
        {
            return $"{Format(item, usesFormerNames)}[]";
        }

        IEnumerable<string> arguments = type.GenericTypeArguments.Select(each => Format(each, usesFormerNames));
        string name = type.IsGenericType
            ? $"{type.Name.Split('`')[0]}<{string.Join(',', arguments)}>"
            : type.Name;
        if (!type.IsNested && RoleName().IsMatch(type.Name) && FindFeature(type) is { } feature)
        {
            return $"{feature}.{name}";
        }

        for (Type? outer = type.DeclaringType; outer is not null; outer = outer.DeclaringType)
        {
            name = $"{outer.Name.Split('`')[0]}.{name}";
        }

        return name;
    }

    [GeneratedRegex(@"[^<>,.]+\.")]
    private static partial Regex DeclaringTypes();

    [GeneratedRegex(@"\b(Args|Arguments|Cmd|Command|Data|Dto|Event|Input|Job|Message|Model|Notification|Options|Parameters|Params|"
        + @"Payload|Query|Request|Task|Work)\b")]
    private static partial Regex RoleName();
}
