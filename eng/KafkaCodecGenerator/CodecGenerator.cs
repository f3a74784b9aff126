using System.Collections.Immutable;
using System.Text;
using Microsoft.CodeAnalysis;

namespace Wiber.KafkaCodecs;

/// <summary>
/// Makes a class of each schema among the project's additional files, and <c>KafkaApis</c>, which knows something of all. What it
/// cannot make sense of ends the build, with the reason in the warning CS8785.
/// </summary>
[Generator]
public sealed class CodecGenerator : IIncrementalGenerator
{
    /// <inheritdoc/>
    public void Initialize(IncrementalGeneratorInitializationContext context)
    {
        IncrementalValuesProvider<string> schemas = context.AdditionalTextsProvider
            .Where(file => file.Path.EndsWith(".json", StringComparison.OrdinalIgnoreCase))
            .Select((file, cancellation) => file.GetText(cancellation)!.ToString());

        context.RegisterSourceOutput(schemas, (output, json) =>
        {
            MessageSchema schema = MessageSchema.Parse(json);
            output.AddSource(schema.Name + ".g.cs", new MessageSource(schema).ToString());
        });
        context.RegisterSourceOutput(schemas.Collect(), (output, all) => output.AddSource("KafkaApis.g.cs", Apis(all)));
    }

    private static string Apis(ImmutableArray<string> schemas)
    {
        var lines = new StringBuilder();
        var names = new StringBuilder();
        foreach (MessageSchema schema in schemas.Select(MessageSchema.Parse).Where(schema => schema.Name.EndsWith("Request")))
        {
            string condition = schema.FlexibleVersions.Condition(VersionRange.Parse("0+"));
            lines.Append($"        {schema.Name}.ApiKey => {condition},\n");
            names.Append($"        {schema.Name}.ApiKey => \"{schema.Name.Substring(0, schema.Name.Length - "Request".Length)}\",\n");
        }

        return $$"""
            {{MessageSource.Head}}
            /// <summary>What holds for the requests of all kinds.</summary>
            internal static class KafkaApis
            {
                /// <summary>
                /// Whether a request and its answer have short lengths and tagged fields. False for kinds without a schema.
                /// </summary>
                public static bool IsFlexible(short apiKey, short version) => apiKey switch
                {
            {{lines}}        _ => false,
                };

                /// <summary>What Kafka calls requests of a kind that has a schema.</summary>
                public static string NameOf(short apiKey) => apiKey switch
                {
            {{names}}        _ => throw new ArgumentOutOfRangeException(nameof(apiKey)),
                };
            }

            """;
    }
}
