using Wiber.Client.Api.Groups;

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

        Assert.Equal((Name, "…/row-17"), (JobNames.Shorten(Name, Name.Length), JobNames.Shorten(Name, Name.Length - 1)));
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
