using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Hosting;

/// <summary>
/// The headers of a job's type in the format of 0.8.0, which must not change. The cluster counts the children of each type by
/// these names, so a parent that runs again with other ones would start its children twice. Workers of 0.8.0 route by them.
/// </summary>
/// <param name="ShortName">The oldest name without declaring types. Other front ends send only this header, with an exact name.</param>
/// <param name="Names">The current name without a namespace, and then the other names.</param>
/// <param name="Origin">The full name and the assembly of the type, or of a collection's items.</param>
internal sealed partial record TypeHeaders(string ShortName, string? Names, string? Origin)
{
    public const string ShortNameHeader = "wiber-job-type";
    public const string NamesHeader = "wiber-job-type-names";

    private const string OriginHeader = "wiber-job-origin";

    private static readonly ConcurrentDictionary<Type, TypeHeaders> Known = new();

    public static TypeHeaders Of(Type type) => Known.GetOrAdd(type, static type =>
    {
        string oldest = Format(type, usesFormerNames: true);
        string[] names = [Format(type, usesFormerNames: false), .. JobType.ListFormerNames(type), oldest];
        return new(DeclaringTypes().Replace(oldest, ""), string.Join(' ', names.Distinct()), FormatOrigin(type));
    });

    public static TypeHeaders? Read(Message job) =>
        job.FindHeader(ShortNameHeader) is { } name ? new(name, job.FindHeader(NamesHeader), job.FindHeader(OriginHeader)) : null;

    /// <summary>The exact names let the cluster recognize a type after a move, and its copy in another service.</summary>
    public OutgoingMessage AddTo(OutgoingMessage job, JobType exact) => job.WithHeaders(
        new MessageHeader(ShortNameHeader, ShortName),
        new MessageHeader(NamesHeader, string.Join(' ', Names!.Split(' ').Union(exact.Names))),
        new MessageHeader(OriginHeader, Origin!));

    public JobType ToJobType()
    {
        string name = Names?.Split(' ')[0] ?? ShortName;
        if (string.IsNullOrEmpty(Origin))
        {
            return new([name]);
        }

        string fullName = Origin.Split(',')[0].Replace('+', '.');
        if (name.Contains('<') || name.Contains('['))
        {
            // The origin is not the whole type.
            string described = $"{name}({fullName})";
            return new([described], described);
        }

        return new([fullName], Origin);
    }

    private static string FormatOrigin(Type type) => type.IsArray || type is { IsGenericType: true, IsNested: false }
        ? FormatOrigin(JobPayload.ItemOf(type))
        : $"{(type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName}, {type.Assembly.GetName().Name}";

    private static string Format(Type type, bool usesFormerNames)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (usesFormerNames && JobType.ListFormerNames(type) is [var oldest, ..])
        {
            return oldest;
        }

        // An array of a generic type has the runtime's name, such as List`1[].
        if (type.IsSZArray && type.GetElementType() is { } item)
        {
            return item.IsGenericType ? type.Name : $"{Format(item, usesFormerNames)}[]";
        }

        string name = JobType.FormatWithDeclaringTypes(type);
        if (type.IsGenericType)
        {
            name += $"<{string.Join(',', type.GenericTypeArguments.Select(each => Format(each, usesFormerNames)))}>";
        }

        if (!type.IsNested && QualifiedNames().IsMatch(type.Name) && type.Namespace is { } space
            && !$"{type.Assembly.GetName().Name}.".StartsWith($"{space}.", StringComparison.Ordinal))
        {
            return $"{space.Split('.')[^1]}.{name}";
        }

        return name;
    }

    [GeneratedRegex(@"[^<>,.]+\.")]
    private static partial Regex DeclaringTypes();

    [GeneratedRegex(@"\b(Args|Arguments|Cmd|Command|Data|Dto|Event|Input|Job|Message|Model|Notification|Options|Parameters|Params|"
        + @"Payload|Query|Request|Task|Work)\b")]
    private static partial Regex QualifiedNames();
}
