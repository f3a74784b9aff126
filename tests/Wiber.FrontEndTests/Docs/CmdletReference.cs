using Wiber.PowerShell.Help;

namespace Wiber.FrontEndTests.Docs;

/// <summary>Renders docs/reference/cmdlets.md from the descriptions that Get-Help shows.</summary>
internal static class CmdletReference
{
    private const string Introduction = """
        `Get-Help NAME -Full` shows the same text. For an introduction, see the [tutorial](../tutorial.md) and the
        [PowerShell guide](../guides/powershell.md).
        """;

    private static readonly string[] ParameterHeader = ["Parameter", "Default", "Pipeline", "Description"];

    /// <summary>Returns the Markdown blocks of the page.</summary>
    public static IEnumerable<string> Render(IReadOnlyList<CmdletDescription> cmdlets)
    {
        ParameterDescription[] shared =
        [
            .. cmdlets.SelectMany(cmdlet => cmdlet.Parameters)
                .GroupBy(parameter => (parameter.Name, parameter.Text))
                .Where(group => group.Count() > cmdlets.Count / 2)
                .Select(group => group.First()),
        ];
        return
        [
            "# Cmdlet reference",
            Introduction,
            Markdown.Table(
                ["Cmdlet", "Synopsis"],
                cmdlets.Select(cmdlet => new[] { Markdown.Link(cmdlet.Name), Markdown.Escape(cmdlet.Synopsis) })),
            "## Shared parameters",
            "Most cmdlets have these parameters. A cmdlet's own table lists one only if it differs.",
            Markdown.Table(ParameterHeader, shared.Select(Row)),
            .. cmdlets.SelectMany(cmdlet => RenderCmdlet(cmdlet, shared)),
        ];
    }

    private static IEnumerable<string> RenderCmdlet(CmdletDescription cmdlet, ParameterDescription[] shared)
    {
        yield return $"## {cmdlet.Name}";
        yield return Markdown.Escape(cmdlet.Synopsis) + Aliases(cmdlet.Aliases, prefix: "");
        yield return Markdown.Code("text", string.Join('\n', cmdlet.ParameterSets.Select(set => Syntax(cmdlet, set))));
        foreach (string paragraph in cmdlet.Description)
        {
            yield return Markdown.Escape(paragraph);
        }

        string[][] rows = [.. cmdlet.Parameters.Select(Row).Where(row => !shared.Select(Row).Any(each => each.SequenceEqual(row)))];
        if (rows.Length > 0)
        {
            yield return Markdown.Table(ParameterHeader, rows);
        }

        if (cmdlet.Outputs.Count > 0)
        {
            yield return $"Output: {string.Join(", ", cmdlet.Outputs.Select(type => $"`{type.FullName}`"))}.";
        }

        yield return Markdown.Code(
            "powershell", string.Join("\n\n", cmdlet.Examples.Select(example => $"# {example.Remarks}\n{example.Code}")));
    }

    private static string Syntax(CmdletDescription cmdlet, string set)
    {
        IEnumerable<string> parameters =
            from parameter in cmdlet.Parameters
            let place = parameter.PlaceIn(set)
            where place is not null
            orderby place.Position ?? int.MaxValue, !place.IsMandatory
            let name = place.Position is null ? $"-{parameter.Name}" : $"[-{parameter.Name}]"
            let usage = parameter.IsSwitch ? name : $"{name} <{parameter.TypeName}>"
            select place.IsMandatory ? usage : $"[{usage}]";
        return string.Join(' ', parameters.Prepend(cmdlet.Name)) + (cmdlet.SupportsShouldProcess ? " [-WhatIf] [-Confirm]" : "");
    }

    private static string[] Row(ParameterDescription parameter)
    {
        // The description states a default that is not a constant.
        bool showsDefault = !parameter.IsSwitch && parameter.Default != "None"
            && !parameter.Places.Any(place => place.IsMandatory)
            && !parameter.Text.Contains("Default: ", StringComparison.Ordinal);
        string pipeline = (parameter.Places.Any(each => each.TakesObjects), parameter.Places.Any(each => each.TakesProperties)) switch
        {
            (true, true) => "value, property",
            (true, false) => "value",
            (false, true) => "property",
            _ => "",
        };
        return
        [
            $"`-{parameter.Name}`",
            showsDefault ? parameter.Default : "",
            pipeline,
            Markdown.Escape(parameter.Text) + Aliases(parameter.Aliases, prefix: "-"),
        ];
    }

    private static string Aliases(IReadOnlyList<string> aliases, string prefix) =>
        aliases.Count == 0 ? "" : $" Alias: {string.Join(", ", aliases.Select(alias => $"`{prefix}{alias}`"))}.";
}
