using System.ComponentModel;
using System.Reflection;
using Wiber.Client;

namespace Wiber.UnitTests.Client;

/// <summary>Released plumbing stays public for compatibility, but IntelliSense does not offer it.</summary>
public sealed class VisibilityTests
{
    [Theory]
    [InlineData("Files", "")]
    [InlineData("Measuring", "")]
    [InlineData("Processes", "NodeProcessOptions NodeProcessState NodeRunState NodeStartException NodeStopOutcome")]
    [InlineData("Security", "AccessOperation AccessRule ApiRole ResourceKind SecurityFileException TokenManager TokenRights")]
    [InlineData("Telemetry", "")]
    [InlineData("Text", "TextEncodingException")]
    [InlineData("Toml", "")]
    [InlineData("Transport", "")]
    public void A_namespace_of_plumbing_shows_only_the_types_that_users_need(string name, string expected)
    {
        IEnumerable<string> shown =
            from type in typeof(WiberClient).Assembly.GetExportedTypes().Concat(typeof(SetupException).Assembly.GetExportedTypes())
            where type.Namespace == $"Wiber.Client.{name}" && !type.IsNested
            where type.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State != EditorBrowsableState.Never
            select type.Name;

        Assert.Equal(expected, string.Join(' ', shown.Order(StringComparer.Ordinal)));
    }
}
