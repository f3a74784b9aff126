using System.Globalization;
using System.Management.Automation;
using System.Reflection;
using Wiber.Client.Api;

namespace Wiber.PowerShell.Help;

/// <summary>
/// Reads the cmdlets of an assembly. Attributes are read as data: of PowerShell there are only signatures here. They are enough to
/// make a cmdlet and look what its parameters are when nobody gives them, and for nothing more.
/// </summary>
internal static class CmdletReader
{
    private const string CmdletAttribute = "CmdletAttribute";
    private const string ParameterAttribute = "ParameterAttribute";
    private const string DefaultMark = "Default: ";

    /// <summary>All cmdlets, by name.</summary>
    public static IReadOnlyList<CmdletDescription> ReadAll(Assembly assembly)
    {
        DocComments comments = DocComments.Of(assembly);
        return
        [
            .. assembly.GetExportedTypes()
                .Select(type => (Type: type, Attribute: FindAttribute(type, CmdletAttribute)))
                .Where(each => each.Attribute is not null)
                .Select(each => Read(each.Type, each.Attribute!, comments))
                .OrderBy(cmdlet => cmdlet.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>The properties of a cmdlet, and those of its dynamic parameters.</summary>
    public static PropertyInfo[] ListProperties(Type cmdlet) => Activator.CreateInstance(cmdlet) is IDynamicParameters source
        ? [.. cmdlet.GetProperties(), .. source.GetDynamicParameters()!.GetType().GetProperties()]
        : cmdlet.GetProperties();

    private static CmdletDescription Read(Type type, CustomAttributeData attribute, DocComments comments) => new()
    {
        Verb = (string)attribute.ConstructorArguments[0].Value!,
        Noun = (string)attribute.ConstructorArguments[1].Value!,
        Aliases = ReadAliases(type),
        Class = type,
        Synopsis = string.Join(' ', comments.OfType(type, "summary")),
        Description = comments.OfType(type, "remarks"),
        Examples = comments.Examples(type),
        Parameters =
        [
            .. ListProperties(type).Where(IsShown)
                .OrderBy(property => property.DeclaringType == type ? 0 : 1)
                .DistinctBy(property => property.Name)
                .Select(property => Read(property, comments))
                .OrderBy(parameter => parameter.Name, StringComparer.Ordinal),
        ],
        Outputs =
        [
            .. type.GetCustomAttributesData().Where(data => data.AttributeType.Name == "OutputTypeAttribute")
                .SelectMany(data => data.ConstructorArguments)
                .SelectMany(argument => argument.Value is IReadOnlyCollection<CustomAttributeTypedArgument> many
                    ? many.Select(each => (Type)each.Value!)
                    : [(Type)argument.Value!])
                .Distinct(),
        ],
        DefaultParameterSet = (string?)Named(attribute, "DefaultParameterSetName"),
        SupportsShouldProcess = (bool?)Named(attribute, "SupportsShouldProcess") ?? false,
    };

    private static ParameterDescription Read(PropertyInfo property, DocComments comments) => new()
    {
        Name = property.Name,
        Type = ReadType(property),
        Text = comments.OfProperty(property),
        Default = ReadDefault(property, comments.OfProperty(property)),
        Aliases = ReadAliases(property),
        Places =
        [
            .. property.GetCustomAttributesData().Where(data => data.AttributeType.Name == ParameterAttribute).Select(ReadPlace),
        ],
    };

    /// <summary>The type that the parameter's transformation returns, or else its declared type.</summary>
    private static Type ReadType(PropertyInfo property) =>
        FindAttribute(property, "DurationTransformationAttribute") is not null ? typeof(TimeSpan)
        : FindAttribute(property, "AgeTransformationAttribute") is not null ? typeof(TimeSpan)
        : FindAttribute(property, "InstantTransformationAttribute") is not null ? typeof(DateTimeOffset)
        : FindAttribute(property, "FetchStartTransformationAttribute") is not null ? typeof(FetchStart)
        : FindAttribute(property, "RateTransformationAttribute") is not null ? typeof(long)
        : property.PropertyType;

    private static IReadOnlyList<string> ReadAliases(MemberInfo member) =>
    [
        .. member.GetCustomAttributesData().Where(data => data.AttributeType.Name == "AliasAttribute")
            .SelectMany(data => (IEnumerable<CustomAttributeTypedArgument>)data.ConstructorArguments[0].Value!)
            .Select(argument => (string)argument.Value!),
    ];

    /// <summary>What the text says of it, else what the parameter is in a cmdlet that nobody gave anything.</summary>
    private static string ReadDefault(PropertyInfo property, string text) =>
        text.IndexOf(DefaultMark, StringComparison.Ordinal) is >= 0 and var at
            ? text[(at + DefaultMark.Length)..].Split(". ")[0].TrimEnd('.')
            : property.GetValue(Activator.CreateInstance(property.ReflectedType!)) switch
            {
                null or "" or Array => "None",
                SwitchParameter => "False",
                TimeSpan time => Shown.Duration(time),
                IFormattable value => value.ToString(null, CultureInfo.InvariantCulture),
                object value => value.ToString()!,
            };

    private static ParameterPlace ReadPlace(CustomAttributeData attribute) => new(
        (string?)Named(attribute, "ParameterSetName") ?? ParameterPlace.AllSets,
        (bool?)Named(attribute, "Mandatory") ?? false,
        (int?)Named(attribute, "Position"),
        (bool?)Named(attribute, "ValueFromPipeline") ?? false,
        (bool?)Named(attribute, "ValueFromPipelineByPropertyName") ?? false);

    private static bool IsShown(PropertyInfo property) =>
        FindAttribute(property, ParameterAttribute) is { } parameter && Named(parameter, "DontShow") is not true;

    private static CustomAttributeData? FindAttribute(MemberInfo member, string name) =>
        member.GetCustomAttributesData().FirstOrDefault(data => data.AttributeType.Name == name);

    private static object? Named(CustomAttributeData attribute, string name) =>
        attribute.NamedArguments.FirstOrDefault(argument => argument.MemberName == name).TypedValue.Value;
}

/// <summary>A cmdlet as its class and the doc comments of that describe it.</summary>
internal sealed record CmdletDescription
{
    public const int ExamplesMin = 2;

    public required string Verb { get; init; }

    public required string Noun { get; init; }

    /// <summary>Short names.</summary>
    public required IReadOnlyList<string> Aliases { get; init; }

    public required Type Class { get; init; }

    public required string Synopsis { get; init; }

    /// <summary>Paragraphs.</summary>
    public required IReadOnlyList<string> Description { get; init; }

    public required IReadOnlyList<ExampleDescription> Examples { get; init; }

    /// <summary>All parameters but the common ones, in the order of their names.</summary>
    public required IReadOnlyList<ParameterDescription> Parameters { get; init; }

    public required IReadOnlyList<Type> Outputs { get; init; }

    public required string? DefaultParameterSet { get; init; }

    public required bool SupportsShouldProcess { get; init; }

    public string Name => $"{Verb}-{Noun}";

    /// <summary>The parameter sets, the default one first.</summary>
    public IReadOnlyList<string> ParameterSets =>
    [
        .. Parameters.SelectMany(each => each.Places).Select(place => place.ParameterSet)
            .Where(set => set != ParameterPlace.AllSets)
            .Append(DefaultParameterSet ?? ParameterPlace.AllSets)
            .Distinct()
            .OrderBy(set => set == DefaultParameterSet ? 0 : 1),
    ];

    /// <summary>What is not documented.</summary>
    public IEnumerable<string> FindGaps()
    {
        if (Synopsis.Length == 0)
        {
            yield return $"{Name} has no summary";
        }

        if (Description.Count == 0)
        {
            yield return $"{Name} has no remarks";
        }

        if (Examples.Count < ExamplesMin || Examples.Any(example => example.Code.Length == 0 || example.Remarks.Length == 0))
        {
            yield return $"{Name} has fewer than {ExamplesMin} examples with code and a sentence";
        }

        foreach (ParameterDescription parameter in Parameters.Where(each => each.Text.Length == 0))
        {
            yield return $"{Name} -{parameter.Name} has no summary";
        }
    }
}

/// <summary>An example: what to type, and what that does.</summary>
internal sealed record ExampleDescription(string Code, string Remarks);

/// <summary>A parameter of a cmdlet.</summary>
internal sealed record ParameterDescription
{
    public required string Name { get; init; }

    public required Type Type { get; init; }

    public required string Text { get; init; }

    /// <summary>What counts if it is not given.</summary>
    public required string Default { get; init; }

    public required IReadOnlyList<string> Aliases { get; init; }

    /// <summary>What it is in each parameter set that it belongs to.</summary>
    public required IReadOnlyList<ParameterPlace> Places { get; init; }

    /// <summary>True for a parameter that is only given or not.</summary>
    public bool IsSwitch => Type.Name == "SwitchParameter";

    /// <summary>The type as users write it.</summary>
    public string TypeName => NameOf(Type);

    /// <summary>What it is in a parameter set; null if it does not belong to it.</summary>
    public ParameterPlace? PlaceIn(string parameterSet) =>
        Places.FirstOrDefault(place => place.ParameterSet == parameterSet)
        ?? Places.FirstOrDefault(place => place.ParameterSet == ParameterPlace.AllSets);

    private static string NameOf(Type type) =>
        Nullable.GetUnderlyingType(type) is { } inner ? NameOf(inner)
        : type.IsArray ? $"{NameOf(type.GetElementType()!)}[]"
        : type.Name;
}

/// <summary>What a parameter is in a parameter set.</summary>
/// <param name="ParameterSet">The set; <see cref="AllSets"/> for all.</param>
/// <param name="IsMandatory">Whether it must be given.</param>
/// <param name="Position">Where it stands without its name; null if it must be named.</param>
/// <param name="TakesObjects">Whether it takes what comes through the pipeline.</param>
/// <param name="TakesProperties">Whether it takes a property of what comes through the pipeline.</param>
internal sealed record ParameterPlace(
    string ParameterSet, bool IsMandatory, int? Position, bool TakesObjects, bool TakesProperties)
{
    public const string AllSets = "__AllParameterSets";
}
