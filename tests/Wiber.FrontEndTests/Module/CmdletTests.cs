using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.PowerShell;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Help;

namespace Wiber.FrontEndTests.Module;

/// <summary>
/// Goal: the manifest, the assembly and the help say the same, and cmdlets are made as PowerShell's rules want them. Method:
/// attributes and doc comments are read; nothing of PowerShell is run, for it is not here.
/// </summary>
public sealed class CmdletTests
{
    private static readonly Assembly Module = typeof(ModuleCleanup).Assembly;
    private static readonly IReadOnlyList<CmdletDescription> Cmdlets = CmdletReader.ReadAll(Module);

    private static readonly string[] ApprovedVerbs =
    [
        "Add", "Assert", "Backup", "Clear", "Complete", "Connect", "Deny", "Disconnect", "Export", "Get", "Install", "Invoke", "Limit", "Measure", "Move", "New",
        "Optimize", "Receive", "Register", "Remove", "Reset", "Restart", "Restore", "Resume", "Revoke", "Send", "Set", "Show", "Start",
        "Stop", "Suspend", "Sync", "Test", "Uninstall", "Unregister", "Update", "Wait",
    ];

    public static TheoryData<string> Names => [.. Cmdlets.Select(cmdlet => cmdlet.Name)];

    [Fact]
    public void The_manifest_exports_exactly_the_cmdlets_and_aliases_of_the_assembly()
    {
        Assert.Equal(Cmdlets.Select(cmdlet => cmdlet.Name), ReadExported("CmdletsToExport"));
        Assert.Equal(Cmdlets.SelectMany(cmdlet => cmdlet.Aliases).Order(StringComparer.Ordinal), ReadExported("AliasesToExport"));
    }

    [Fact]
    public void The_manifest_has_the_version_of_the_build()
    {
        Match version = Regex.Match(File.ReadAllText(FileOf("Wiber.psd1")), @"ModuleVersion\s*=\s*'(.*?)'");
        Assert.Equal(Wiber.Node.ProgramVersion.Text, version.Groups[1].Value);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_cmdlet_has_an_approved_verb_and_the_nouns_of_Wiber(string name)
    {
        CmdletDescription cmdlet = Find(name);
        Assert.Contains(cmdlet.Verb, ApprovedVerbs);
        Assert.StartsWith("Wiber", cmdlet.Noun, StringComparison.Ordinal);
        Assert.Equal($"{cmdlet.Verb}{cmdlet.Noun}Command", cmdlet.Class.Name);
        Assert.True(cmdlet.Class.IsSealed);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_cmdlet_that_changes_something_can_be_asked_what_it_would_do(string name)
    {
        CmdletDescription cmdlet = Find(name);
        bool changesNothing = cmdlet.Verb is "Assert" or "Get" or "Test" or "Wait" or "Show"
            || cmdlet.Name is "Connect-WiberCluster" or "Disconnect-WiberCluster" or "Receive-WiberJob";
        Assert.NotEqual(changesNothing, cmdlet.SupportsShouldProcess);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_cmdlet_is_documented_with_every_parameter_and_two_examples(string name) => Assert.Empty(Find(name).FindGaps());

    [Theory]
    [MemberData(nameof(Names))]
    public void Parameters_have_places_and_names_that_do_not_collide(string name)
    {
        CmdletDescription cmdlet = Find(name);
        foreach (string set in cmdlet.ParameterSets)
        {
            int[] positions = [.. cmdlet.Parameters.Select(each => each.PlaceIn(set)?.Position).OfType<int>().Order()];

            // -Queue replaces the positional -Topic, and PowerShell skips the gap.
            Assert.Equal((name, set) is ("New-WiberSchedule", "Queue") ? [0, 1, 3] : Enumerable.Range(0, positions.Length), positions);
        }

        string[] names = [.. cmdlet.Parameters.SelectMany(each => each.Aliases.Append(each.Name))];
        Assert.Equal(names.Distinct(StringComparer.OrdinalIgnoreCase), names);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_text_or_a_time_has_a_completion_or_PowerShell_takes_names_of_files(string name)
    {
        string[] kinds = ["String", "String[]", "Object", "Uri[]", "TimeSpan", "DateTimeOffset", "IDictionary"];
        Assert.Empty(Find(name).Parameters
            .Where(each => kinds.Contains(each.TypeName) && each.Name is not ("Path" or "FilePath" or "OutFile" or "Timeline" or "InputObject"))
            .Where(each => (name, each.Name) is not ("Backup-WiberCluster", "From"))
            .Where(each => !Has(name, each, "ArgumentCompleter") && !Has(name, each, "ValidateSet"))
            .Select(each => each.Name));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_text_is_never_what_stands_in_a_script_block(string name) => Assert.Empty(Find(name).Parameters
        .Where(each => each.TypeName is "String" or "String[]" && !each.Places.Any(place => place.TakesProperties))
        .Where(each => !Has(name, each, "NoScriptBlock") && !Has(name, each, "ValidateSet"))
        .Select(each => each.Name));

    [Theory]
    [InlineData("Send-WiberMessage", "RequestTimeout", "10s")]
    [InlineData("Send-WiberMessage", "Partition", "chosen by key, or round-robin without a key")]
    [InlineData("Get-WiberLog", "Tail", "50")]
    [InlineData("Get-WiberLog", "Wait", "False")]
    [InlineData("Get-WiberMessage", "Text", "None")]
    public void A_parameter_says_what_counts_if_it_is_not_given(string cmdlet, string parameter, string value) =>
        Assert.Equal(value, Find(cmdlet).Parameters.Single(each => each.Name == parameter).Default);

    [Fact]
    public void What_gives_objects_says_of_what_type() => Assert.Empty(Cmdlets
        .Where(cmdlet => cmdlet.Verb is "Get" or "Test" or "Measure" or "Receive" or "New" or "Export")
        .Where(cmdlet => cmdlet.Outputs.Count == 0)
        .Select(cmdlet => cmdlet.Name));

    [Fact]
    public void The_help_names_every_cmdlet_parameter_and_example()
    {
        XDocument help = MamlWriter.Write(Cmdlets);
        XElement[] commands = [.. help.Root!.Elements()];
        Assert.Equal(Cmdlets.Count, commands.Length);
        foreach ((CmdletDescription cmdlet, XElement command) in Cmdlets.Zip(commands))
        {
            string[] documented =
            [
                .. command.Elements().Single(part => part.Name.LocalName == "parameters").Elements()
                    .Select(parameter => parameter.Elements().First(part => part.Name.LocalName == "name").Value),
            ];
            Assert.Equal(cmdlet.Parameters.Select(parameter => parameter.Name), documented.Except(["WhatIf", "Confirm"]));
            Assert.Equal(cmdlet.Examples.Count, command.Descendants().Count(part => part.Name.LocalName == "example"));
        }
    }

    [Fact]
    public void A_doc_comment_becomes_paragraphs()
    {
        CmdletDescription receive = Find("Receive-WiberMessage");
        Assert.Equal(6, receive.Description.Count);
        Assert.All(receive.Description, paragraph => Assert.DoesNotContain("\n", paragraph, StringComparison.Ordinal));
        Assert.Equal(["Alone", "Group", "Queue"], receive.ParameterSets);
        Assert.True(receive.Parameters.Single(each => each.Name == "Group").PlaceIn("Group")!.IsMandatory);
        Assert.Null(receive.Parameters.Single(each => each.Name == "Group").PlaceIn("Alone"));
    }

    [Fact]
    public void Views_are_for_types_that_there_are_and_show_properties_that_they_have()
    {
        XDocument formats = XDocument.Load(FileOf("Wiber.Format.ps1xml"));
        string[] added = [.. XDocument.Load(FileOf("Wiber.Types.ps1xml")).Descendants("CodeProperty").Select(each => each.Element("Name")!.Value)];
        foreach (XElement view in formats.Descendants("View"))
        {
            string name = view.Descendants("TypeName").Single().Value.Split('#')[0];
            Type? type = Module.GetType(name) ?? Type.GetType($"{name}, Wiber.Admin") ?? Type.GetType($"{name}, Wiber.Client");
            Assert.True(type is not null, $"there is no {name}");
            foreach (XElement property in view.Descendants("PropertyName"))
            {
                Assert.True(type.GetProperty(property.Value) is not null || added.Contains(property.Value), $"{name} has no {property.Value}");
            }
        }
    }

    [Theory]
    [InlineData("unknown_topic", 404, "UnknownTopic", false)]
    [InlineData("no_leader", 503, "NoLeader", true)]
    [InlineData("unreachable", null, "Unreachable", true)]
    [InlineData("outcome_unknown", 504, "OutcomeUnknown", true)]
    [InlineData("group_active", 409, "GroupActive", false)]
    [InlineData("some_new_code", 409, "SomeNewCode", false)]
    public void A_failure_has_a_stable_id_and_says_what_to_do(string code, int? status, string id, bool endsPipeline)
    {
        Failure failure = FailureCatalog.Find(new WiberApiException(code, status, "x"))!;
        Assert.Equal(id, failure.Id);
        Assert.Equal(endsPipeline, failure.EndsPipeline);
        Assert.NotEmpty(failure.Action);
    }

    [Fact]
    public void Every_code_that_callers_act_on_has_a_failure_of_its_own()
    {
        string[] codes = [.. typeof(WiberErrorCodes).GetFields().Select(field => (string)field.GetRawConstantValue()!)];
        Assert.All(codes, code => Assert.NotEqual(
            "The node rejected the request. See the error message for the reason.",
            FailureCatalog.Find(new WiberApiException(code, 400, "x"))!.Action));
    }

    [Fact]
    public void A_fault_of_the_module_itself_is_no_failure_of_the_cluster()
    {
        Assert.Null(FailureCatalog.Find(new InvalidOperationException()));
        Assert.Equal("InvalidConfig", FailureCatalog.Find(new ClusterConfigException("f", 1, "k", "d"))!.Id);
        Assert.Equal("Timeout", FailureCatalog.Find(new TimeoutException())!.Id);
    }

    [Theory]
    [InlineData("Restore-WiberCluster")]
    [InlineData("Install-WiberNode")]
    public void A_cmdlet_that_restores_has_the_shared_parameters(string name) =>
        Assert.Empty(((string[])["AcceptLoss", "As", "KeepTokens"]).Except(Find(name).Parameters.Select(each => each.Name)));

    private static IEnumerable<string> ReadExported(string list)
    {
        string manifest = File.ReadAllText(FileOf("Wiber.psd1"));
        string exported = Regex.Match(manifest, $@"{list}\s*=\s*@\((.*?)\)", RegexOptions.Singleline).Groups[1].Value;
        return Regex.Matches(exported, "'(.*?)'").Select(match => match.Groups[1].Value);
    }

    private static bool Has(string cmdlet, ParameterDescription parameter, string attribute) => CmdletReader.ListProperties(Find(cmdlet).Class)
        .First(property => property.Name == parameter.Name).GetCustomAttributesData()
        .Any(data => data.AttributeType.Name == $"{attribute}Attribute");

    private static CmdletDescription Find(string name) => Cmdlets.Single(cmdlet => cmdlet.Name == name);

    private static string FileOf(string name) => Path.Combine(AppContext.BaseDirectory, name);
}
