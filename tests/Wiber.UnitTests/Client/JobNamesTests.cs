using Wiber.Client.Api.Groups;
using Wiber.Protocol.Api.Groups;

namespace Wiber.UnitTests.Client;

/// <summary>A job has one name, and a shortened name still tells it from its neighbors.</summary>
public sealed class JobNamesTests
{
    [Theory]
    [InlineData("rep-stock", 0, "rep-stock")]
    [InlineData("ana@example.org", 0, "ana@example.org")]
    [InlineData("ana@7", 0, "render@41")]
    [InlineData(null, 0, "render@41")]
    [InlineData("4711.0", 2, "render[2]@41")]
    [InlineData("render@7", 0, "render@41")]
    public void A_job_is_named_by_its_own_ID_or_else_by_its_handle(string? id, int partition, string name) =>
        Assert.Equal(name, JobNames.Of(id, new JobRange { Topic = "render", Partition = partition, Offset = 41 }));

    [Fact]
    public void A_run_loses_its_prefix_only_if_the_name_does_not_fit()
    {
        const string Name = "nightly@2026-03-10T02:00:00Z/row-17";

        Assert.Equal((Name, "…03-10T02:00…/row-17"), (JobNames.Shorten(Name, Name.Length), JobNames.Shorten(Name, Name.Length - 1)));
    }

    [Theory]
    [InlineData("nightly@2026-03-10T02:00:00Z/customer-000123", 22, "…03-10T02:00…er-000123")]
    [InlineData("nightly@2026-03-10T02:00:00Z/row-17", 16, "…03-10…/row-17")]
    [InlineData("nightly@0f8fad5bd9cb469f/row-17", 22, "…0f8fad5b…/row-17")]
    [InlineData("customer-statements@2026-03-10T02:00:00Z", 28, "custom…@2026-03-10T02:00:00Z")]
    [InlineData("customer-statements@2026-03-10T02:00:00Z", 18, "custo…03-10T02:00…")]
    [InlineData("ana.beatriz.de.souza@mail.example.org", 18, "ana.be…example.org")]
    public void A_shortened_name_keeps_the_part_that_differs_between_nights(string name, int width, string shortened) =>
        Assert.Equal(shortened, JobNames.Shorten(name, width));

    [Fact]
    public void Names_that_differ_in_several_places_are_each_shortened_to_match_only_themselves()
    {
        string[] names =
        [
            .. from run in (string[])["", "nightly@2026-03-10T02:00:00Z/", "nightly@2026-03-11T02:00:00Z/", "monthly@2026-03-11T02:00:00Z/"]
               from month in (string[])["03", "04"]
               from customer in (string[])["17", "18"]
               select $"{run}statement-2026-{month}-of-the-customer-000{customer}-with-all-attachments.pdf",
        ];

        foreach (string name in names)
        {
            string shortened = JobNames.Shorten(name, 28, names);

            Assert.Equal([name], names.Where(other => JobNames.Matches(shortened, other)));
        }
    }

    [Fact]
    public void Wherever_two_names_differ_a_shortened_name_matches_only_its_own()
    {
        const string Name = "statement-2026-03-customer-00017-with-all-attachments.pdf";
        foreach ((int width, int index) in from width in Enumerable.Range(16, 30) from index in Enumerable.Range(0, Name.Length) select (width, index))
        {
            string other = $"{Name[..index]}#{Name[(index + 1)..]}";

            string shortened = JobNames.Shorten(Name, width, [Name, other]);

            Assert.True(shortened.Length <= width && JobNames.Matches(shortened, Name) && !JobNames.Matches(shortened, other), shortened);
        }
    }
}
